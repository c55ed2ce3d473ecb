package cluster

import (
	"context"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
)

// Page is one page of history, for a scrolling view.
type Page struct {
	Messages []event.Event // includes quotes; a thread's root comes first
	More     bool          // there are more messages in the requested direction
	Last     uint64        // the conversation's last sequence number
	Partner  Person        // the other user, if this is a DM
	// Notes are shown before the first message. They describe erased history and recipients who have not signed in yet.
	Notes []string
}

// Page fetches one page of a thread, or of a conversation without its replies.
func (s *Session) Page(ctx context.Context, q replica.History) (Page, error) {
	q.WithoutReplies = q.Root == 0
	reply, err := s.Ask(ctx, q)
	t := reply.Thread
	if err != nil || t == nil {
		return Page{}, err
	}
	// This is how the servers respond for a room that the account may not read.
	if q.Conversation != 0 && t.Room == "" && t.Members == [2]chat.UID{} {
		return Page{}, s.lostRoomError(ctx, q.Conversation)
	}
	p := Page{Messages: s.PageEvents(reply), More: t.More, Last: t.Last}
	if t.Room == "" && !chat.IsGroup(q.With) {
		p.Partner = s.Partner(t)
	}
	if t.Last == 0 && q.With != "" {
		p.Notes = s.UnclaimedNotes(ctx, q.With)
	}
	if t.First > 1 && !p.More {
		if words, _ := s.describeErasedPrefix(ctx, chat.Where{ID: t.Conversation}); words != "" {
			p.Notes = append(p.Notes, words)
		}
	}
	s.AddQuotes(ctx, p.Messages)
	blocks := blockList{session: s}
	for i := range p.Messages {
		blocks.dropMention(ctx, &p.Messages[i])
	}
	return p, nil
}

// ErrBehind means that a server does not yet have data that another server returned. It occurs only with --stale.
var ErrBehind = &problem.Error{Exit: exit.NotApplied, Text: "this server has not caught up with the cluster yet"}

// lostRoomError returns the error that explains why the account can no longer read a room.
func (s *Session) lostRoomError(ctx context.Context, id chat.ConversationID) error {
	if s.Settings.Stale {
		if reply, _ := s.Link.Ask(
			ctx, replica.ListConversations{Only: chat.Where{ID: id}}, false,
		); reply.Listing != nil {
			return ErrBehind
		}
	}
	reply, err := s.askOptional(ctx, replica.ListErased{})
	if err != nil {
		return err
	}
	return LostRoom(reply.Erased != nil && slices.Contains(reply.Erased.Rooms, id))
}

// LostRoom returns the error for a room that was deleted or that the account may no longer read.
func LostRoom(deleted bool) *problem.Error {
	p := &problem.Error{Exit: exit.NoSuch, Code: string(chat.NoSuchRoom)}
	p.Text = "Only members can read this room, and you are not a member."
	if deleted {
		p.Text = "This room was deleted, with all its messages."
	}
	return p
}

// Borrow returns a Session that shares s's link, for goroutines that may outlive a sign-out. Their requests fail after
// the sign-out. The returned Session must not be closed.
func (s *Session) Borrow() *Session {
	p := *s.Profile
	p.Device = new(*p.Device)
	return &Session{App: s.App, Profile: &p, Link: s.Link, Timeout: s.Timeout}
}
