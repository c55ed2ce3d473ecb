package main

import (
	"context"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// quote is the message that a reply answers. A reply holds only its number, so the quote follows edits and the reader's rights.
type quote struct {
	From string `json:"from"`
	Body string `json:"body"` // empty: it was taken back
}

// quoteRunes is how much of a quote is shown.
const quoteRunes = 40

func (e *event) quoted() *quote { return &quote{e.author(), e.Body} }

// inReplyTo is what stands before the text of a reply to message seq; q is nil if that cannot be read.
func inReplyTo(seq uint64, q *quote) string {
	switch {
	case seq == 0:
		return ""
	case q == nil:
		return fmt.Sprintf("(re message %d) ", seq)
	case q.Body == "":
		return fmt.Sprintf("(re %s, taken back) ", safe(q.From))
	}
	return fmt.Sprintf(`(re %s: "%s") `, safe(q.From), noticeText(q.Body, quoteRunes))
}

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

// history asks for the event's conversation. Older servers know a direct one only by its members.
func (e *event) history() replica.History {
	if e.Members[0] == 0 {
		return replica.History{Conversation: e.Conversation}
	}
	return replica.History{Members: [2]chat.UID{chat.UID(e.Members[0]), chat.UID(e.Members[1])}}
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
