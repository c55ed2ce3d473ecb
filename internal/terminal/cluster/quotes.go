package cluster

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
)

// AddQuotes adds the quoted message to each reply, taking it from events or fetching it. If the servers don't respond,
// the remaining replies have no quote. It also adds display names and determines which messages are mentions.
func (s *Session) AddQuotes(ctx context.Context, events []event.Event) {
	s.addQuotes(ctx, events, func(*event.Event) bool { return false })
}

// addQuotes is like AddQuotes, but does not quote fetched messages for which hidden returns true.
func (s *Session) addQuotes(ctx context.Context, events []event.Event, hidden func(*event.Event) bool) {
	s.addDisplayNames(ctx, events)
	s.addReminderSubjects(ctx, events)
	known := map[event.Place]*event.Event{}
	direct := s.Painter().HumanReadable
	var wanted wantedMessages
	var open []*event.Event
	for i := range events {
		e := &events[i]
		if !e.HasText() || (!e.InRoom() && !direct) {
			continue
		}
		switch quoted := known[event.Place{Members: e.Members, Seq: e.ReplyTo}]; {
		case e.Kind != event.KindMessage || e.ReplyTo == 0 || e.Quote != nil:
		case quoted != nil:
			e.SetReplyTo(quoted)
		default:
			wanted.add(e, e.ReplyTo)
			open = append(open, e)
		}
		known[event.Place{Members: e.Members, Seq: e.Seq}] = e
	}
	found, _ := s.fetchMessages(ctx, wanted)
	for _, e := range open {
		if quoted, ok := found[event.Place{Members: e.Members, Seq: e.ReplyTo}]; ok && !hidden(&quoted) {
			e.SetReplyTo(&quoted)
		}
	}
}

// addReminderSubjects adds to each reminder the author and date of the message that it refers to, if the output is
// human-readable and the servers respond in time.
func (s *Session) addReminderSubjects(ctx context.Context, events []event.Event) {
	var reminders []*event.Event
	for i := range events {
		if _, seq, _ := events[i].ReminderTarget(); seq != 0 {
			reminders = append(reminders, &events[i])
		}
	}
	if len(reminders) == 0 || !s.Painter().HumanReadable {
		return
	}
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	_ = RunConcurrently(len(reminders), func(i int) error { // on failure, the reminder shows no author
		e := reminders[i]
		name, seq, _ := e.ReminderTarget()
		// If the message is newer than the reminder, it belongs to a different conversation that has since reused the
		// name.
		if subject, err := s.MessageToAnswer(ctx, name, seq); err == nil && subject.Date <= e.Date {
			e.SubjectAuthor = subject.Author()
			e.SubjectDate = subject.Date
		}
		return ctx.Err()
	})
}

// MessageToAnswer returns message seq of a conversation. If seq is LastMessage, it returns the last message received.
func (s *Session) MessageToAnswer(ctx context.Context, name string, seq uint64) (event.Event, error) {
	if seq == LastMessage {
		return s.LastReceived(ctx, name)
	}
	list, last, err := s.fetchPages(ctx, replica.History{With: name, After: seq - 1}, 1)
	switch {
	case err != nil:
		return event.Event{}, err
	case len(list) == 0 || list[0].Seq != seq:
		return event.Event{}, s.noSuchMessage(ctx, &last, name, seq)
	}
	return list[0], nil
}

// noSuchMessage returns the error for a message that is missing from a page of history. If the message was erased, the
// error says so.
func (s *Session) noSuchMessage(ctx context.Context, t *replica.Thread, name string, seq uint64) error {
	p := problem.Refusal(0, "E_NO_SUCH_MESSAGE", problem.Details{Name: name, Seq: seq}).Local()
	if seq < t.First {
		if words, through := s.describeErasedPrefix(ctx, chat.Where{ID: t.Conversation}); seq <= through {
			p.Text += ": " + words
		}
	}
	return p
}
