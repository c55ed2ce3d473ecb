package cluster

import (
	"context"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/problem"
	"parley/core/replica"
)

// AddQuotes gives replies their quotes, from among the events or from the servers. If those do not answer, the rest goes without.
func (s *Session) AddQuotes(ctx context.Context, events []event.Event) {
	known, direct := map[event.Place]*event.Quote{}, s.Painter().Quotes
	for i := range events {
		e := &events[i]
		if e.Kind != event.KindMessage || !e.InRoom() && !direct {
			continue
		}
		at := event.Place{Members: e.Members, Seq: e.ReplyTo}
		if e.Quote != nil {
			known[at] = e.Quote
		}
		if _, ok := known[at]; !ok && e.ReplyTo != 0 {
			q := e.HistoryQuery()
			q.After, q.Limit = e.ReplyTo-1, 1
			reply, err := s.Link.Ask(ctx, q, s.Settings.Stale)
			if err != nil {
				return
			}
			known[at] = nil
			if page := s.PageEvents(reply); len(page) > 0 && page[0].Seq == e.ReplyTo {
				known[at] = page[0].AsQuote()
			}
		}
		e.Quote, known[event.Place{Members: e.Members, Seq: e.Seq}] = known[at], e.AsQuote()
	}
}

// MessageToAnswer finds message seq of a conversation, or the last one that was received.
func (s *Session) MessageToAnswer(ctx context.Context, name string, seq uint64) (event.Event, error) {
	if seq == LastMessage {
		return s.LastReceived(ctx, name)
	}
	list, err := s.Messages(ctx, replica.History{With: name, After: seq - 1}, 1)
	switch {
	case err != nil:
		return event.Event{}, err
	case len(list) == 0 || list[0].Seq != seq:
		return event.Event{}, problem.Refusal(0, "E_NO_SUCH_MESSAGE", problem.Details{Name: name, Seq: seq}).Local()
	}
	return list[0], nil
}
