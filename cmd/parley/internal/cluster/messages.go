package cluster

import (
	"context"
	"fmt"
	"slices"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
)

// HistoryPage is how many messages are asked for at once; the cluster may give fewer.
const HistoryPage = 100

// Messages collects pages, in the direction of q, and returns them in order.
func (s *Session) Messages(ctx context.Context, q replica.History, limit int) ([]event.Event, error) {
	if chat.IsRoom(q.With) { // by its id, so that all pages are of one room
		room, err := s.Summary(ctx, q.With)
		if err != nil {
			return nil, err
		}
		q.With, q.Conversation = "", room.ID
	}
	var list []event.Event
	for limit == 0 || len(list) < limit {
		q.Limit = HistoryPage
		if limit > 0 {
			q.Limit = min(HistoryPage, limit-len(list))
		}
		reply, err := s.Ask(ctx, q)
		if err != nil {
			return nil, err
		}
		page := s.PageEvents(reply)
		if q.Before != 0 || q.Latest {
			list = append(page, list...)
		} else {
			list = append(list, page...)
		}
		if len(page) == 0 || !turn(&q, page) {
			break
		}
	}
	s.AddQuotes(ctx, list)
	return list, nil
}

// turn makes q ask for the page after this one, if there can be one.
func turn(q *replica.History, page []event.Event) bool {
	if q.Before != 0 || q.Latest {
		q.Before, q.Latest = page[0].Seq, false
		return q.Before > 1
	}
	q.After = page[len(page)-1].Seq
	return true
}

// PageEvents returns the messages of one page of a history.
func (s *Session) PageEvents(reply replica.Reply) []event.Event {
	t := reply.Thread
	if t == nil {
		return nil
	}
	list := make([]event.Event, len(t.Messages))
	for i := range t.Messages {
		names := t.Names
		if t.Room != "" {
			names = [2]string{t.Room, t.Author(i)}
		}
		list[i] = s.Profile.Device.Event(t.Members, names, reply.Pos, &t.Messages[i])
	}
	return list
}

// LastMessage stands for "last" where the number of a message is expected.
const LastMessage = 0

// lookBack is how many messages lastOf reads at most.
const lookBack = 1000

// LastOf finds the newest message of a conversation that fits; whose says in words which do.
func (s *Session) LastOf(ctx context.Context, name, whose string, fits func(*event.Event) bool) (event.Event, error) {
	for _, limit := range []int{20, lookBack} {
		list, err := s.Messages(ctx, replica.History{With: name, Latest: true}, limit)
		if err != nil {
			return event.Event{}, err
		}
		for _, e := range slices.Backward(list) {
			if !e.Notice && fits(&e) {
				return e, nil
			}
		}
	}
	p := problem.Refusal(0, "E_NO_SUCH_MESSAGE", problem.Details{Name: name}).Local()
	p.Text = fmt.Sprintf("there is no recent message %s in %s", whose, format.Address(name))
	return event.Event{}, p
}

// LastReceived finds the newest message of a conversation that somebody else wrote and has not taken back.
func (s *Session) LastReceived(ctx context.Context, name string) (event.Event, error) {
	return s.LastOf(ctx, name, "from others", func(e *event.Event) bool { return !e.Mine() && !e.Unsent() })
}
