package client

import (
	"time"

	"parley/core/session"
	"parley/sim/internal/coverage"
)

// withdrawal is the checker's own record of a Void. It does not rely on what the client has written to its outbox.
type withdrawal uint8

const (
	notWithdrawn withdrawal = iota
	withdrawing             // an outbox write is in progress, so a crash may still lose the withdrawal
	withdrawn               // the outbox has been idle since, so the withdrawal must survive a crash
)

// withdraw voids a command. During the fault phase, the user often quits right afterwards.
func (c *Client) withdraw(e *pending) {
	e.withdrawal = withdrawing
	c.submitVoid(e)
	if r := c.Roll("withdraw", c.steps); !c.Cluster.Healed() && r.UpTo(3) == 0 {
		c.Later(r.Between(0, 20*time.Millisecond), "crash", func() {
			c.Crash()
			c.Restart()
		})
	}
}

// confirmWithdrawals is called whenever the outbox has nothing left to write.
func (c *Client) confirmWithdrawals() {
	for _, e := range c.ops {
		if e.withdrawal == withdrawing {
			e.withdrawal = withdrawn
		}
	}
}

// crashWithdrawals forgets the withdrawals that a crash is allowed to lose.
func (c *Client) crashWithdrawals() {
	for _, e := range c.ops {
		c.Cluster.MarkIf(e.withdrawal == withdrawn, coverage.ClientDiedWithdrawing, c.Name)
		if e.withdrawal == withdrawing {
			e.withdrawal = notWithdrawn
		}
	}
}

func (c *Client) checkNotWithdrawn(s *session.ClientSend) {
	for _, e := range c.ops {
		if e.withdrawal != notWithdrawn && string(e.bytes) == string(s.Command) {
			c.Cluster.Fail("client", "c%d sent command %d, although the user had withdrawn it", c.Number, s.DSeq)
		}
	}
}
