package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// HistoryPage is how many messages are asked for at once; the cluster may give fewer.
const HistoryPage = 100

// Messages collects pages, in the direction of q, and returns them in order. The root of a thread comes
// first, and does not count.
func (s *Session) Messages(ctx context.Context, q replica.History, limit int) ([]event.Event, error) {
	list, _, err := s.pages(ctx, q, limit)
	return list, err
}

// History is Messages for somebody who reads them. If q asks for messages that are erased, begins says so.
func (s *Session) History(
	ctx context.Context, q replica.History, limit int,
) (list []event.Event, begins string, err error) {
	list, last, err := s.pages(ctx, q, limit)
	reached := q.After+1 < last.First
	if q.Before != 0 || q.Latest {
		reached = last.First > 1 && (limit == 0 || len(list) < limit || list[0].Seq == last.First)
	}
	if err == nil && reached {
		begins, _ = s.erasedPart(ctx, chat.Where{ID: last.Conversation})
	}
	return list, begins, err
}

// pages is Messages, and also gives the last answer.
func (s *Session) pages(
	ctx context.Context, q replica.History, limit int,
) (_ []event.Event, last replica.Thread, _ error) {
	var closed string              // the address of a closed group, whose plain name a newer group may have
	if format.HasMembers(q.With) { // by its id, so that all pages are of one room
		room, err := s.Summary(ctx, q.With)
		if err != nil || room.ID == 0 { // a group that has said nothing yet
			return nil, last, err
		}
		q.With = ""
		q.Conversation = room.ID
		if room.Group && room.Archived {
			closed = room.FullName()
		}
	}
	var pages [][]event.Event
	var root []event.Event
	for n := 0; limit == 0 || n < limit; {
		q.Limit = HistoryPage
		if limit > 0 {
			q.Limit = min(HistoryPage, limit-n)
		}
		reply, err := s.Ask(ctx, q)
		if q.WithoutReplies && problem.HasCode(err, string(replica.OlderServer)) { // such a server has none
			q.WithoutReplies = false
			continue
		}
		id, err := s.deletedPartner(ctx, q.With, err)
		if id != 0 {
			q.With = ""
			q.Conversation = id
			continue
		}
		if err != nil {
			return nil, last, err
		}
		if reply.Thread != nil {
			reply.Thread.Room = cmp.Or(closed, reply.Thread.Room)
			last = *reply.Thread
		}
		page := s.PageEvents(reply)
		if len(page) > 0 && page[0].Seq == q.Root {
			root = page[:1]
			page = page[1:]
		}
		pages = append(pages, page)
		n += len(page)
		replyTellsEnd := q.Root != 0 || q.WithoutReplies
		if len(page) == 0 || !turn(&q, page) || (replyTellsEnd && !reply.Thread.More) {
			break
		}
	}
	if q.Before != 0 || q.Latest {
		slices.Reverse(pages)
	}
	list := slices.Concat(root, slices.Concat(pages...))
	s.AddQuotes(ctx, list)
	return list, last, nil
}

// turn makes q ask for the page after this one, if there can be one.
func turn(q *replica.History, page []event.Event) bool {
	if q.Before != 0 || q.Latest {
		q.Before = page[0].Seq
		q.Latest = false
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

// wantedMessages are numbers of messages, by the query for their conversation.
type wantedMessages map[replica.History][]uint64

// add notes message seq of the conversation of e.
func (w *wantedMessages) add(e *event.Event, seq uint64) {
	if *w == nil {
		*w = wantedMessages{}
	}
	(*w)[e.HistoryQuery()] = append((*w)[e.HistoryQuery()], seq)
}

// lookUp reads messages from the history, those that are near each other with one query. It leaves out what the account
// cannot read. With an error it gives what it has.
func (s *Session) lookUp(ctx context.Context, wanted wantedMessages) (map[event.Place]event.Event, error) {
	found := map[event.Place]event.Event{}
	for q, seqs := range wanted {
		for slices.Sort(seqs); len(seqs) > 0; {
			near, _ := slices.BinarySearch(seqs, seqs[0]+HistoryPage)
			q.After = seqs[0] - 1
			q.Limit = int(seqs[near-1]-seqs[0]) + 1
			reply, err := s.askQuietly(ctx, q)
			if err != nil {
				return found, err
			}
			page := s.PageEvents(reply)
			if len(page) == 0 {
				break
			}
			for _, e := range page {
				if _, is := slices.BinarySearch(seqs, e.Seq); is {
					found[event.Place{Members: e.Members, Seq: e.Seq}] = e
				}
			}
			next, _ := slices.BinarySearch(seqs, max(page[len(page)-1].Seq, seqs[0])+1)
			seqs = seqs[next:]
		}
	}
	return found, nil
}

// askQuietly is Ask for what the user did not ask for: it says nothing of --stale, and what a cluster
// lacks is an empty answer.
func (s *Session) askQuietly(ctx context.Context, q replica.Query) (replica.Reply, error) {
	reply, err := s.Link.Ask(ctx, q, s.Settings.Stale)
	switch {
	case errors.As(err, new(*client.UnknownError)): // a read leaves no trace
		return reply, problem.Refusal(session.NotApplied, string(session.Timeout), problem.Details{})
	case reply.Code == string(replica.OlderServer), reply.Code == string(chat.NotMember):
		return replica.Reply{}, nil
	}
	return reply, problem.OfOutcome(client.Outcome{Reply: reply, Err: err}, problem.Details{})
}

// LastMessage stands for "last" where the number of a message is expected.
const LastMessage = 0

// lookBack is how many messages LastOf reads at most.
const lookBack = 1000

// LastOf finds the newest message that fits, of a conversation or, unless root is 0, of that thread. whose says in
// words which fit.
func (s *Session) LastOf(
	ctx context.Context, name string, root uint64, whose string, fits func(*event.Event) bool,
) (event.Event, error) {
	for _, limit := range []int{20, lookBack} {
		list, err := s.Messages(ctx, replica.History{With: name, Root: root, Latest: true}, limit)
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
	where := format.Address(name)
	if root != 0 {
		where = fmt.Sprintf("thread %d of %s", root, where)
	}
	p.Text = fmt.Sprintf("there is no recent message %s in %s", whose, where)
	return event.Event{}, p
}

// LastReceived finds the newest message of a conversation that somebody else wrote and has not taken back.
func (s *Session) LastReceived(ctx context.Context, name string) (event.Event, error) {
	return s.LastOf(ctx, name, 0, "from others", func(e *event.Event) bool { return !e.Mine() && !e.Unsent() })
}
