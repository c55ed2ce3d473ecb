package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// scheduleSends puts the plan's timed sends into the queue. They stand outside the scripts and draw no random values,
// so adding one changes nothing before its time.
func (w *World) scheduleSends() {
	for _, op := range w.Plan.Ops {
		if op.Text != "" {
			w.After(time.Duration(op.At), "timed send", op.ID, func() { w.Clients[op.Client].sendTimed(op) })
		}
	}
}

func (c *Client) sendTimed(op plan.Op) {
	w := c.World
	why := c.whyNotSend()
	if why == "" {
		c.finished = false                                                            // the world must wait for the answer
		c.Submit(chat.Send{To: AccountName(op.To), Body: op.Text}, false, c.Answered) // no stall holds it back
		return
	}
	by := tape.Client(c.Number)
	w.say(by, "does not send %q: %s", op.Text, why)
	if o := w.outliner; o != nil {
		o.Skipped = append(o.Skipped, tape.SkippedSend{Step: w.tape.Here(), ID: op.ID, By: by, Why: why})
	}
}

// whyNotSend says what keeps the person from sending a message now, or returns "".
func (c *Client) whyNotSend() string {
	switch {
	case c.World.healed:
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
