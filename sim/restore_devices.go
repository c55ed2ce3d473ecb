package sim

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// Most devices go on after a restore, as core/session/epoch.go says. The others stop, as older programs do, and log in anew.

// FollowedRestore marks a device that goes on in the new epoch.
const FollowedRestore Mark = "device goes on after a restore"

// follows tells whether the client goes on with a restored cluster.
func (c *client) follows() bool { return (c.w.epoch > 1 || c.w.wentBack) && c.n%4 != 1 }

// unsettle puts the device's last message in the backup back into the outbox, as if the device had crashed before it saved the
// answer. The checker "exactly-once" notices if it is sent under another number.
func (c *client) unsettle() {
	d := c.w.checks.ledger.devices[c.dev.id]
	for _, s := range c.settled {
		if _, send := s.cmd.(chat.Send); send && s.dev == c.dev && d.decided(s.dseq) != nil && d.decided(s.dseq+1) == nil && d.closed == 0 {
			c.box.Lines, c.box.Through = []session.Line{{DSeq: s.dseq, Command: chat.EncodeCommand(s.cmd)}}, s.dseq-1
		}
	}
}

// crossed is called when the machine goes on in the new epoch. The client may crash before or after its outbox knows.
func (c *client) crossed() {
	c.w.mark(FollowedRestore, c.name)
	c.crossFeed()
	if r := c.roll("crossed", uint64(c.life)); r.upTo(3) == 0 {
		c.later(r.between(0, 10*time.Millisecond), "crash", func() {
			c.crash()
			c.restart()
		})
	}
}

// crossFeed has the feed go on from the restored cursor.
func (c *client) crossFeed() {
	if c.machine.History().Left != 0 && c.seen.Epoch != c.w.epoch {
		c.feed.asked++
		c.seen, c.cursor, c.placed, c.feed.over = session.Pos{Epoch: c.w.epoch}, 0, false, false
		c.feedAnchor, c.ofLostHistory.feed = session.Anchor{}, false
		c.reattach()
	}
}

// crossOutbox looks at the Save that takes an outbox into the new epoch: its numbers must go on where the backup ends.
func (c *client) crossOutbox(s *session.Save) {
	if c.box.Pos.Epoch == 0 || s.Pos.Epoch == c.box.Pos.Epoch && s.History.Crossings == c.box.History.Crossings {
		return
	}
	c.ofLostHistory.outbox = false
	k := &c.w.checks
	k.looked(ofRestore)
	first := s.Next
	if len(s.Add) > 0 {
		first = s.Add[0].DSeq
	}
	if d := k.ledger.devices[c.dev.id]; d.decided(first) != nil || first > 1 && d.decided(first-1) == nil {
		k.fail(ofRestore, "c%d goes on with number %d, which is not the first free one of device %s", c.n, first, device(c.dev.id))
	}
	for _, l := range c.box.Lines {
		if l.DSeq >= first && !slices.Contains(s.Settle, l.DSeq) {
			k.fail(ofRestore, "c%d keeps a line under number %d of the old epoch: a crash would have it sent twice", c.n, l.DSeq)
		}
	}
	for _, e := range c.ops {
		if slices.Contains(s.Settle, e.dseq) {
			e.dseq = 0
		}
	}
}
