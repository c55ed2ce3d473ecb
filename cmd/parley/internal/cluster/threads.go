package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
)

// Thread is a message and some of its replies.
type Thread struct {
	Root uint64
	// the root comes first, unless it is erased or was said before the account joined a private room
	Messages []event.Event
	Erased   bool // the root is
}

// RootErased is what to say of a thread that is Erased.
func (t Thread) RootErased() string {
	return fmt.Sprintf("message %d is erased, so its thread takes no more replies", t.Root)
}

// Thread reads the thread that begins with message q.Root, or that this message is a reply in. limit counts the
// replies; 0 is all.
func (s *Session) Thread(ctx context.Context, q replica.History, limit int) (Thread, error) {
	list, last, err := s.pages(ctx, q, limit)
	switch {
	case problem.HasCode(err, string(chat.NoSuchMessage)), err == nil && len(list) == 0:
		return Thread{}, s.noSuchMessage(ctx, &last, q.With, q.Root)
	case err == nil && list[0].Seq == q.Root && list[0].Root() != 0:
		q.Root = list[0].Root()
		list, err = s.Messages(ctx, q, limit)
	}
	t := Thread{Root: q.Root, Messages: list}
	if err == nil && q.Root < last.First {
		_, through := s.erasedPart(ctx, chat.Where{ID: last.Conversation})
		t.Erased = q.Root <= through
	}
	return t, err
}

// InThread has a command about a thread decided. If root turns out to be a reply, it gives the command again for that
// reply's thread. A refusal frees a key, so both commands can have the same one.
func InThread(root uint64, decide func(root uint64) (replica.Reply, error)) (uint64, replica.Reply, error) {
	reply, err := decide(root)
	if problem.HasCode(err, string(chat.IsReply)) {
		root = reply.Result.Seq
		reply, err = decide(root)
	}
	return root, reply, err
}

// ListMessages collects pages of a list, in its order, until it has limit messages that fit; 0 is all. fits may be nil.
func (s *Session) ListMessages(
	ctx context.Context, q replica.ListMessages, limit int, fits func(*event.Event) bool,
) (list []event.Event, _ error) {
	for q.Limit = HistoryPage; ; {
		if limit > 0 && fits == nil {
			q.Limit = min(HistoryPage, limit-len(list))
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

// HitEvent makes an event of a hit. A hit does not name both members, so a direct one is laid out like that of a room.
func (s *Session) HitEvent(hit replica.Hit, pos replica.Pos) event.Event {
	if hit.Message.Author == 0 && hit.In == s.Profile.Device.Account {
		hit.Author = event.ServersName
	}
	return s.Profile.Device.Event([2]chat.UID{}, [2]string{hit.In, hit.Author}, pos, &hit.Message)
}

// unreadThreads is the query for threads with news. Servers up to version 0.6 return all followed threads.
var unreadThreads = replica.ListMessages{Kind: replica.FollowedThreads, Unread: true}

// HasNews reports whether a message begins a thread that the account follows and has not read to its end.
func HasNews(root *event.Event) bool { return root.Activity != nil && root.Activity.Unread > 0 }

// ThreadsWithNews gives the roots of those threads in one conversation, or with id 0 in all. Older servers have none.
func (s *Session) ThreadsWithNews(ctx context.Context, id chat.ConversationID) ([]event.Event, error) {
	list, err := s.ListMessages(ctx, unreadThreads, 0, func(root *event.Event) bool {
		return HasNews(root) && (id == 0 || root.Conversation == id)
	})
	if problem.HasCode(err, string(replica.OlderServer)) {
		return nil, nil
	}
	return list, err
}

// MoveThreadMarks tells the cluster which replies were read. It changes nothing for a thread that the
// account does not follow.
func MoveThreadMarks(ctx context.Context, link app.Link, marks event.ThreadMarks) error {
	roots := slices.Collect(maps.Keys(marks))
	return Together(len(roots), func(i int) error {
		_, err := link.Do(ctx,
			chat.MarkThread{In: chat.Where{ID: roots[i].Conversation}, Root: roots[i].Seq, Seq: marks[roots[i]]})
		return err
	})
}
