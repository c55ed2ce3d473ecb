package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
)

// Thread is a message and some of its replies.
type Thread struct {
	Root uint64
	// Messages starts with the root, unless the root is erased or was sent before the account joined a private room.
	Messages []event.Event
	Erased   bool // the root is erased
}

// RootErased returns the note to show for a thread whose root is erased.
func (t Thread) RootErased() string {
	return fmt.Sprintf("you cannot reply in this thread because message %d was erased", t.Root)
}

// Thread fetches the thread that contains message q.Root, as its root or as a reply. limit is the maximum number of
// replies, and 0 means all.
func (s *Session) Thread(ctx context.Context, q replica.History, limit int) (Thread, error) {
	list, last, err := s.fetchPages(ctx, q, limit)
	switch {
	case problem.HasCode(err, string(chat.NoSuchMessage)), err == nil && len(list) == 0:
		return Thread{}, s.noSuchMessage(ctx, &last, q.With, q.Root)
	case err == nil && list[0].Seq == q.Root && list[0].Root() != 0:
		q.Root = list[0].Root()
		list, err = s.Messages(ctx, q, limit)
	}
	t := Thread{Root: q.Root, Messages: list}
	if err == nil && q.Root < last.First {
		_, through := s.describeErasedPrefix(ctx, chat.Where{ID: last.Conversation})
		t.Erased = q.Root <= through
	}
	return t, err
}

// InThread submits a thread command by calling decide. If root turns out to be a reply, it retries with the root of
// that reply's thread. Both attempts can use the same idempotency key, because a rejection releases the key.
func InThread(root uint64, decide func(root uint64) (replica.Reply, error)) (uint64, replica.Reply, error) {
	reply, err := decide(root)
	if problem.HasCode(err, string(chat.IsReply)) {
		root = reply.Result.Seq
		reply, err = decide(root)
	}
	return root, reply, err
}

// ListMessages pages through a message list until it has limit messages for which fits returns true. A limit of 0 means
// all, and fits may be nil.
func (s *Session) ListMessages(
	ctx context.Context, q replica.ListMessages, limit int, fits func(*event.Event) bool,
) (list []event.Event, _ error) {
	for q.Limit = HistoryPageSize; ; {
		if limit > 0 && fits == nil {
			q.Limit = min(HistoryPageSize, limit-len(list))
		}
		reply, err := s.Query(ctx, q, problem.Details{Name: q.In.Name})
		if err != nil || reply.Found == nil {
			return nil, err
		}
		for _, hit := range reply.Found.Hits {
			if e := s.HitEvent(hit, reply.Pos); (fits == nil || fits(&e)) && (limit == 0 || len(list) < limit) {
				list = append(list, e)
			}
		}
		if q.Before = reply.Found.Next; q.Before == 0 || (limit > 0 && len(list) == limit) {
			s.AddQuotes(ctx, list)
			return list, nil
		}
	}
}

// HitEvent converts a search or list result into an event. A hit doesn't identify both members of a DM, so a DM is
// represented like a room message.
func (s *Session) HitEvent(hit replica.Hit, pos replica.Pos) event.Event {
	if hit.Message.Author == 0 && hit.In == s.Profile.Device.Account {
		hit.Author = event.ServersName
	}
	return s.Profile.Device.Event([2]chat.UID{}, [2]string{hit.In, hit.Author}, pos, &hit.Message)
}

// unreadThreads is the query for threads with unread replies.
var unreadThreads = replica.ListMessages{Kind: replica.FollowedThreads, Unread: true}

// HasUnreadReplies reports whether root starts a followed thread that has unread replies.
func HasUnreadReplies(root *event.Event) bool {
	return root.Activity != nil && root.Activity.Unread > 0
}

// UnreadThreadRoots returns the roots of followed threads with unread replies in one conversation, or in all if id is 0.
func (s *Session) UnreadThreadRoots(ctx context.Context, id chat.ConversationID) ([]event.Event, error) {
	return s.ListMessages(ctx, unreadThreads, 0, func(root *event.Event) bool {
		return HasUnreadReplies(root) && (id == 0 || root.Conversation == id)
	})

}

// MoveThreadMarks advances the read marks of threads. A thread that the account does not follow has no read mark to
// advance.
func MoveThreadMarks(ctx context.Context, link app.Link, marks event.ThreadMarks) error {
	roots := slices.Collect(maps.Keys(marks))
	return RunConcurrently(len(roots), func(i int) error {
		_, err := link.Do(ctx,
			chat.MarkThread{In: chat.Where{ID: roots[i].Conversation}, Root: roots[i].Seq, Seq: marks[roots[i]]})
		return err
	})
}
