package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// HistoryPageSize is the number of messages requested per query. The cluster may return fewer.
const HistoryPageSize = 100

// Messages fetches up to limit messages (0 means all) in the direction of q, and returns them in ascending order. A
// thread's root comes first and does not count towards the limit.
func (s *Session) Messages(ctx context.Context, q replica.History, limit int) ([]event.Event, error) {
	list, _, err := s.fetchPages(ctx, q, limit)
	return list, err
}

// History is like Messages, for display to the user. If the requested range reaches erased messages, begins is a note
// that says so.
func (s *Session) History(
	ctx context.Context, q replica.History, limit int,
) (list []event.Event, begins string, err error) {
	list, last, err := s.fetchPages(ctx, q, limit)
	reached := q.After+1 < last.First
	if q.Before != 0 || q.Latest {
		reached = last.First > 1 && (limit == 0 || len(list) < limit || list[0].Seq == last.First)
	}
	if err == nil && reached {
		begins, _ = s.describeErasedPrefix(ctx, chat.Where{ID: last.Conversation})
	}
	return list, begins, err
}

// fetchPages pages through a history query until it has limit messages (0 means all), and returns them in ascending
// order together with the last response.
func (s *Session) fetchPages(
	ctx context.Context, q replica.History, limit int,
) (_ []event.Event, last replica.Thread, _ error) {
	// closed is the full address of a closed group DM. It is needed because a newer group may have the same member
	// names.
	var closed string
	if format.HasMembers(q.With) { // resolve the ID, so that all pages come from one room
		room, err := s.Summary(ctx, q.With)
		if err != nil || room.ID == 0 { // a group without messages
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
		q.Limit = HistoryPageSize
		if limit > 0 {
			q.Limit = min(HistoryPageSize, limit-n)
		}
		reply, err := s.Ask(ctx, q)
		id, err := s.findDeletedPartnerDM(ctx, q.With, err)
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
		if len(page) == 0 || !advancePage(&q, page) || (replyTellsEnd && !reply.Thread.More) {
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

// advancePage updates q to request the page that follows page. It returns false if there can be no further page.
func advancePage(q *replica.History, page []event.Event) bool {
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

// wantedMessages maps a conversation's history query to the sequence numbers to fetch from it.
type wantedMessages map[replica.History][]uint64

// add requests the message with sequence number seq from the conversation that the event belongs to.
func (w *wantedMessages) add(e *event.Event, seq uint64) {
	if *w == nil {
		*w = wantedMessages{}
	}
	(*w)[e.HistoryQuery()] = append((*w)[e.HistoryQuery()], seq)
}

// fetchMessages fetches the wanted messages, using one query for messages that are close together. It omits those that
// the account cannot read. On error, it also returns the messages fetched so far.
func (s *Session) fetchMessages(ctx context.Context, wanted wantedMessages) (map[event.Place]event.Event, error) {
	found := map[event.Place]event.Event{}
	for q, seqs := range wanted {
		for slices.Sort(seqs); len(seqs) > 0; {
			near, _ := slices.BinarySearch(seqs, seqs[0]+HistoryPageSize)
			q.After = seqs[0] - 1
			q.Limit = int(seqs[near-1]-seqs[0]) + 1
			reply, err := s.askOptional(ctx, q)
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

// askOptional is like Ask, for supplementary queries that the user did not request. It prints no note about --stale,
// and returns an empty reply if the account is not a member.
func (s *Session) askOptional(ctx context.Context, q replica.Query) (replica.Reply, error) {
	reply, err := s.Link.Ask(ctx, q, s.Settings.Stale)
	if reply.Code == string(chat.NotMember) {
		return replica.Reply{}, nil
	}
	return reply, queryError(reply, err)
}

// queryError returns the user-facing error for the outcome of a query, or nil.
func queryError(reply replica.Reply, err error) error {
	if errors.As(err, new(*client.UnknownError)) { // a query has no side effects, so report a plain timeout
		return problem.Refusal(session.NotApplied, string(session.Timeout), problem.Details{})
	}
	return problem.OfOutcome(client.Outcome{Reply: reply, Err: err}, problem.Details{})
}

// LastMessage is a placeholder sequence number that means "the last message".
const LastMessage = 0

// maxLookBack is the maximum number of messages that LastOf searches.
const maxLookBack = 1000

// LastOf returns the newest message for which fits returns true, in a conversation or, if root is not 0, in that
// thread. whose describes the filter for the error message.
func (s *Session) LastOf(
	ctx context.Context, name string, root uint64, whose string, fits func(*event.Event) bool,
) (event.Event, error) {
	for _, limit := range []int{20, maxLookBack} {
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

// LastReceived returns the newest message in a conversation that another user wrote and has not deleted.
func (s *Session) LastReceived(ctx context.Context, name string) (event.Event, error) {
	return s.LastOf(ctx, name, 0, "from others", func(e *event.Event) bool { return !e.Mine() && !e.Unsent() })
}
