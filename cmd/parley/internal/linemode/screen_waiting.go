package linemode

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// Withdraw cancels a message that is still in the outbox. later is the number of identical messages that were sent
// after it. The view receives the outcome as SendResult.
func (s *Screen) Withdraw(c chat.Send, later int) {
	s.Session.Warn("if you quit before the servers are back, the message will still be sent",
		s.Session.Withdraw(c, later))
}

// withWaiting adds the pending operations other than messages to state.
func (s *Screen) withWaiting(state State) State {
	const mostRunes = 200
	var lines []string
	for _, line := range s.stillWaiting() {
		text := safe.Line(render.Describe(line.Command), mostRunes)
		if line.Withdrawn {
			text = "withdraw: " + text
		}
		lines = append(lines, text)
	}
	commands := s.queue
	if state.Busy != "" && state.Outage != "" { // otherwise the view shows it as running
		commands = append([]Command{*s.running}, commands...)
	}
	for _, c := range commands {
		lines = append(lines, safe.Line(c.Line, mostRunes))
	}
	state.Waiting = strings.Join(lines, "\n")
	state.Unsaved = len(commands) > 0
	return state
}

// stillWaiting returns the commands that an earlier process left in the outbox, except read marks and the messages
// reported as QueuedMessage.
func (s *Screen) stillWaiting() []client.PendingLine {
	s.inheritedOutbox = slices.DeleteFunc(s.inheritedOutbox, func(line client.PendingLine) bool {
		_, isMessage := line.Command.(chat.Send)
		return !line.Withdrawn && (isMessage || line.Void || cluster.IsReadMark(line))
	})
	if len(s.inheritedOutbox) > 0 {
		pending := s.Session.Link.Pending()
		s.inheritedOutbox = slices.DeleteFunc(s.inheritedOutbox, func(line client.PendingLine) bool {
			return !slices.ContainsFunc(pending, func(other client.PendingLine) bool { return other.DSeq == line.DSeq })
		})
	}
	return s.inheritedOutbox
}
