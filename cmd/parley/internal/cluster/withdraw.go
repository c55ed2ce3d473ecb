package cluster

import (
	"slices"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/profile"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/realnet/client"
)

// A pending message is withdrawn by a Void under its number. The cluster applies whichever of the two reaches it first, so
// nobody is told of a withdrawal that has not happened.

// withdrawingLink reports withdrawn messages as being voided, so that no command takes them up again.
type withdrawingLink struct {
	app.Link
	withdrawn profile.Withdrawals
}

func (l withdrawingLink) Pending() []client.PendingLine {
	lines := l.Link.Pending()
	for i := range lines {
		lines[i].Void = lines[i].Void || l.withdrawn.Has(lines[i])
	}
	return lines
}

// withWithdrawals goes on with the withdrawals of earlier processes. The link must be new, so that it has sent nothing yet.
func (s *Session) withWithdrawals(link app.Link) app.Link {
	withdrawn := s.Profile.Withdrawals()
	for _, line := range link.Pending() {
		if withdrawn.Has(line) {
			void(link, withdrawn, line, func() {
				s.Note("too late to withdraw: the message to %s has arrived", safe.Text(line.Command.(chat.Send).To))
			})
		}
	}
	return withdrawingLink{link, withdrawn}
}

// void calls tooLate if the message was applied.
func void(link app.Link, withdrawn profile.Withdrawals, line client.PendingLine, tooLate func()) {
	link.Start(client.Request{Void: line.DSeq, Done: func(o client.Outcome) {
		if o.Err != nil {
			return
		}
		_ = withdrawn.Remove(line) // a mark that stays fits no other line
		if o.Reply.Code != "" && o.Reply.Decided().Code == "" {
			tooLate()
		}
	}})
}

// Withdraw voids a pending message, unless it has its answer. later is how many with the same recipient and text were
// sent after it. Whoever has sent it gets the outcome: E_VOIDED, or its result. After an error, only this process knows the wish.
func (s *Session) Withdraw(c chat.Send, later int) error {
	same := slices.DeleteFunc(s.Link.Pending(), func(line client.PendingLine) bool {
		other, isMessage := line.Command.(chat.Send)
		return !isMessage || line.Void || other.To != c.To || other.Body != c.Body
	})
	if later >= len(same) {
		return nil
	}
	line := same[len(same)-1-later]
	withdrawn := s.Profile.Withdrawals()
	err := withdrawn.Add(line)
	void(s.Link, withdrawn, line, func() {})
	return err
}
