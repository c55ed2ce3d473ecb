package scenario

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// In this incident, a client's outbox is restored from a backup, so it gives new messages numbers that the device has
// already used (see core/session/stale_outbox.go). Each new message must be applied once and in order, or be reported
// as unconfirmed if one of its attempts was lost.

const outboxCaughtUp plan.Mark = "message from a restored outbox is applied"

func (n *incident) restoreOldOutbox() {
	w := n.w
	c := n.client
	n.sendFromClient(1 + n.r.UpTo(3))
	w.Run(w.Now() + n.r.Between(0, timing.Heartbeat/2)) // the backup may contain pending commands
	backup := c.BackUpOutbox()
	for range 1 + n.r.UpTo(2) {
		n.sendFromClient(1 + n.r.UpTo(3))
		n.awaitOutbox()
	}
	if w.Failed() {
		return
	}
	w.RecordScenarioStep("the outbox of c%d is restored from a backup", c.Number)
	c.RestoreOutbox(backup)
	sent := n.sendFromClient(1 + n.r.UpTo(3))
	losesAttempts := n.variant%2 == 0
	if losesAttempts {
		c.Later(n.r.Between(0, timing.Heartbeat/5), "hangup", c.HangUp)
	}
	n.awaitOutbox()
	n.checkMessages(sent, losesAttempts)
}

// sentMessage is a message of the incident's client, with the error code of its outcome.
type sentMessage struct {
	bytes []byte // the encoded command
	code  string
}

// sendFromClient sends messages concurrently.
func (n *incident) sendFromClient(messages int) (sent []*sentMessage) {
	c := n.client
	for range messages {
		send := chat.Send{To: "writer", Body: fmt.Sprint("o", n.r.Next())}
		m := &sentMessage{bytes: chat.EncodeCommand(send), code: "no outcome"}
		c.Submit(send, false, func(_ *replica.Reply, code string) { m.code = code })
		sent = append(sent, m)
	}
	return sent
}

func (n *incident) awaitOutbox() {
	c := n.client
	if !n.w.RunUntil(time.Minute, c.Session().Idle) {
		n.w.Fail("liveness", "a client's outbox is not empty after a minute without faults: %s", c.State())
	}
	n.w.Run(n.w.Now() + time.Millisecond)
}

// checkMessages compares the outcomes of the messages from a restored outbox with the log.
func (n *incident) checkMessages(sent []*sentMessage, losesAttempts bool) {
	w := n.w
	c := n.client
	decisions := w.Checks.Ledger.Devices[c.DeviceID()].Outcomes
	previous := 0
	for i, m := range sent {
		var numbers []int
		for d := range decisions {
			if decisions[d].Fingerprint == chat.Fingerprint(m.bytes) {
				numbers = append(numbers, d+1)
			}
		}
		switch {
		case m.code == string(session.Window) && losesAttempts && len(numbers) <= 1:
		case m.code != "" || len(numbers) != 1 || numbers[0] < previous:
			w.Fail("client",
				"after its outbox was restored, new message %d of c%d was not applied once and in order\nits outcome is %q, and the log has it under the numbers %v, after %d",
				i+1, c.Number, m.code, numbers, previous)
		default:
			previous = numbers[0]
			w.Mark(outboxCaughtUp, c.Name)
		}
	}
}
