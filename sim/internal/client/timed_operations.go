package client

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// ScheduleSends schedules the plan's timed sends and reads. They are independent of the scripts and draw no random
// values, so adding one doesn't change the run before its time.
func (pool *Pool) ScheduleSends() {
	for _, op := range pool.Plan.Ops {
		switch {
		case op.Text != "":
			pool.After(time.Duration(op.At), "timed send", op.ID, func() { pool.Clients[op.Client].sendTimed(op) })
		case op.IsTimed():
			pool.After(time.Duration(op.At), "timed read", op.ID, func() { pool.Clients[op.Client].readTimed(op) })
		}
	}
}

func (c *Client) sendTimed(op plan.Op) {
	why := c.whyNotSend()
	if why == "" {
		// Make the run wait for the response.
		c.finished = false
		// Unlike Send, this ignores stalls.
		c.Submit(chat.Send{To: AccountName(op.To), Body: op.Text}, false, c.Answered)
		return
	}
	c.Cluster.Say(tape.Client(c.Number), "does not send %q: %s", op.Text, why)
	c.recordSkipped(op, why)
}

// readTimed reads a whole direct conversation. It identifies the conversation by its members, because the history
// records only such reads.
func (c *Client) readTimed(op plan.Op) {
	me := c.Cluster.Model().AccountNamed(AccountName(c.Account), chatmodel.Now)
	other := c.Cluster.Model().AccountNamed(AccountName(op.To), chatmodel.Now)
	why := c.whyNotSend()
	if why == "" && (me == nil || other == nil) {
		why = "one of the two has no account at that moment"
	}
	if why != "" {
		c.Cluster.Say(tape.Client(c.Number), "does not read: %s", why)
		c.recordSkipped(op, why)
		return
	}
	c.finished = false
	c.AskQuery(replica.History{Members: [2]chat.UID{min(me.UID, other.UID), max(me.UID, other.UID)}, Limit: 500}, c.Answered)
}

func (c *Client) recordSkipped(op plan.Op, why string) {
	if c.Pool.skipped == nil {
		c.Pool.skipped = map[uint64]string{}
	}
	c.Pool.skipped[op.ID] = why
	if o := c.Cluster.Outliner; o != nil {
		o.Skipped = append(o.Skipped,
			tape.SkippedSend{Step: c.Cluster.Tape.Here(), ID: op.ID, By: tape.Client(c.Number), Why: why,
				IsRead: op.Text == ""})
	}
}

// whyNotSend returns the reason why the user can't send or read now, or "" if it can.
func (c *Client) whyNotSend() string {
	switch {
	case c.Cluster.Healed():
		return "the chaos phase is over"
	case !c.up:
		return fmt.Sprintf("%s is not running at that moment", c.Name)
	case !c.member || c.entering || c.machine.Stopped() != "":
		return fmt.Sprintf("%s is not signed in at that moment", c.Name)
	case slices.ContainsFunc(c.ops, (*pending).endsSession):
		return fmt.Sprintf("%s is signing out at that moment", c.Name)
	}
	return ""
}

func (e *pending) endsSession() bool {
	switch e.cmd.(type) {
	case chat.Logout, chat.DeleteAccount:
		return true
	}
	return false
}
