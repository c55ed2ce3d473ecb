package main

import (
	"context"

	"parley/core/replica"
)

// addQuotes gives replies their quotes, from among the events or from the servers. If those do not answer, the rest goes without.
func (s *seat) addQuotes(ctx context.Context, events []event) {
	known, direct := map[place]*quote{}, s.painter().quotes
	for i := range events {
		e := &events[i]
		if e.Kind != kindMessage || !e.inRoom() && !direct {
			continue
		}
		at := place{e.Members, e.ReplyTo}
		if e.Quote != nil {
			known[at] = e.Quote
		}
		if _, ok := known[at]; !ok && e.ReplyTo != 0 {
			q := e.history()
			q.After, q.Limit = e.ReplyTo-1, 1
			reply, err := s.link.Ask(ctx, q, s.settings.stale)
			if err != nil {
				return
			}
			known[at] = nil
			if page := s.page(reply); len(page) > 0 && page[0].Seq == e.ReplyTo {
				known[at] = page[0].quoted()
			}
		}
		e.Quote, known[place{e.Members, e.Seq}] = known[at], e.quoted()
	}
}

// toAnswer finds message seq of a conversation, or the last one that was received.
func (s *seat) toAnswer(ctx context.Context, name string, seq uint64) (event, error) {
	if seq == lastMessage {
		return s.lastReceived(ctx, name)
	}
	list, err := s.messages(ctx, replica.History{With: name, After: seq - 1}, 1)
	switch {
	case err != nil:
		return event{}, err
	case len(list) == 0 || list[0].Seq != seq:
		return event{}, refusal(0, "E_NO_SUCH_MESSAGE", details{name: name, seq: seq}).local()
	}
	return list[0], nil
}
