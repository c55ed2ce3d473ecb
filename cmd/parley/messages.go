package main

import (
	"context"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// historyPage is how many messages are asked for at once; the cluster may give fewer.
const historyPage = 100

// messages collects pages, in the direction of q, and returns them in order.
func (s *seat) messages(ctx context.Context, q replica.History, limit int) ([]event, error) {
	if chat.IsRoom(q.With) { // by its id, so that all pages are of one room
		room, err := s.summary(ctx, q.With)
		if err != nil {
			return nil, err
		}
		q.With, q.Conversation = "", room.ID
	}
	var list []event
	for limit == 0 || len(list) < limit {
		q.Limit = historyPage
		if limit > 0 {
			q.Limit = min(historyPage, limit-len(list))
		}
		reply, err := s.ask(ctx, q)
		if err != nil {
			return nil, err
		}
		page := s.page(reply)
		if q.Before != 0 || q.Latest {
			list = append(page, list...)
		} else {
			list = append(list, page...)
		}
		if len(page) == 0 || !turn(&q, page) {
			break
		}
	}
	s.addQuotes(ctx, list)
	return list, nil
}

// turn makes q ask for the page after this one, if there can be one.
func turn(q *replica.History, page []event) bool {
	if q.Before != 0 || q.Latest {
		q.Before, q.Latest = page[0].Seq, false
		return q.Before > 1
	}
	q.After = page[len(page)-1].Seq
	return true
}

func (s *seat) page(reply replica.Reply) []event {
	t := reply.Thread
	if t == nil {
		return nil
	}
	list := make([]event, len(t.Messages))
	for i := range t.Messages {
		names := t.Names
		if t.Room != "" {
			names = [2]string{t.Room, t.Author(i)}
		}
		list[i] = s.profile.device.event(t.Members, names, reply.Pos, &t.Messages[i])
	}
	return list
}

// lastMessage stands for "last" where the number of a message is expected.
const lastMessage = 0

// lookBack is how many messages lastOf reads at most.
const lookBack = 1000

// lastOf finds the newest message of a conversation that fits; whose says in words which do.
func (s *seat) lastOf(ctx context.Context, name, whose string, fits func(*event) bool) (event, error) {
	for _, limit := range []int{20, lookBack} {
		list, err := s.messages(ctx, replica.History{With: name, Latest: true}, limit)
		if err != nil {
			return event{}, err
		}
		for _, e := range slices.Backward(list) {
			if !e.Notice && fits(&e) {
				return e, nil
			}
		}
	}
	p := refusal(0, "E_NO_SUCH_MESSAGE", details{name: name}).local()
	p.text = fmt.Sprintf("there is no recent message %s in %s", whose, address(name))
	return event{}, p
}

func (s *seat) lastReceived(ctx context.Context, name string) (event, error) {
	return s.lastOf(ctx, name, "from others", func(e *event) bool { return !e.mine() && !e.unsent() })
}
