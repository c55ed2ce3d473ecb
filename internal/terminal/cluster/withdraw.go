package cluster

import (
	"errors"
	"slices"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// A pending message is withdrawn by sending a Void with the same device sequence number. The cluster applies whichever
// arrives first, so a withdrawal is reported only if it really took effect.

// reportLateWithdrawals tells the user if a message that an earlier process withdrew had already reached the cluster.
func (s *Session) reportLateWithdrawals() {
	for _, line := range s.Link.Pending() {
		message, isMessage := line.Command.(chat.Send)
		if !isMessage || !line.Withdrawn {
			continue
		}
		s.Link.Start(client.Request{Void: line.DSeq, Done: func(o client.Outcome) {
			if o.Reply.Code == string(session.SeqReused) && o.Reply.Decided().Code == "" {
				s.Note("Too late to cancel: the message to %s was already delivered.", safe.Text(message.To))
			}
		}})
	}
}

// Withdraw voids a pending message, unless it already has a response. later is the number of messages with the same
// recipient and text that were sent after it. The caller that sent the message receives the outcome: E_VOIDED or the
// message's result. An error means that the withdrawal could not be stored.
func (s *Session) Withdraw(c chat.Send, later int) error {
	same := slices.DeleteFunc(s.Link.Pending(), func(line client.PendingLine) bool {
		other, isMessage := line.Command.(chat.Send)
		return !isMessage || line.Withdrawn || other.To != c.To || other.Body != c.Body
	})
	if later >= len(same) {
		return nil
	}
	outcome := make(chan error, 1)
	line := same[len(same)-1-later]
	s.Link.Start(client.Request{Void: line.DSeq, Withdraw: true, Done: func(o client.Outcome) { outcome <- o.Err }})
	s.Link.Pending() // the client handles requests in order, so this returns after the outbox write
	select {
	case err := <-outcome:
		if !errors.As(err, new(*client.NotAppliedError)) { // otherwise the message has just been settled
			return err
		}
	default:
	}
	return nil
}
