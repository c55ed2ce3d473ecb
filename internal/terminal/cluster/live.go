package cluster

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
)

// Live changes are pushes that are not feed events, such as changes to a message's activity and typing indicators. They
// are neither stored nor acknowledged.

// TakeLive returns the live changes received since the last call. They are collected only if Reader.Live is set.
func (r *Reader) TakeLive() []replica.Push {
	list := r.liveChanges
	r.liveChanges = nil
	return list
}

// NameOf returns a conversation's name, which live changes don't include. It returns "" if no server responds.
func (r *Reader) NameOf(ctx context.Context, id chat.ConversationID) string {
	if r.conversationNames[id] == "" {
		reply, err := r.session.Link.Ask(ctx, replica.ListConversations{Only: chat.Where{ID: id}}, true)
		if err == nil && reply.Listing != nil && len(reply.Listing.Conversations) > 0 {
			r.conversationNames[id] = reply.Listing.Conversations[0].Name
		}
	}
	return r.conversationNames[id]
}

// Changed fetches the message whose reactions, pin or thread summary changed, and returns it with the pushed values
// applied.
func (r *Reader) Changed(ctx context.Context, c *replica.ActivityChange) (_ event.Event, found bool) {
	e, found := r.fetchMessage(ctx, c.Conversation, c.Seq)
	if blocks := (blockList{session: r.session}); !found || blocks.shouldHideEdit(ctx, &e) {
		return event.Event{}, false
	}
	a := c.Activity
	// The message was deleted, but the pushed change may still list its reactions and pin.
	if e.Unsent() {
		a.Reactions = nil
		a.PinnedBy = ""
	}
	e.Activity = &a
	return e, true
}

// MayBeReply reports whether a pushed change to a message was caused by a new reply in its thread. It returns true if
// that can't be determined.
func (r *Reader) MayBeReply(ctx context.Context, c *replica.ActivityChange) bool {
	if c.Activity.LastReply == 0 {
		return false
	}
	last, found := r.fetchMessage(ctx, c.Conversation, c.Activity.LastReply)
	return !found || last.Pos == c.Activity.Changed
}

func (r *Reader) fetchMessage(ctx context.Context, id chat.ConversationID, seq uint64) (_ event.Event, found bool) {
	reply, err := r.session.Link.Ask(ctx, replica.History{Conversation: id, After: seq - 1, Limit: 1}, true)
	if page := r.session.PageEvents(reply); err == nil && len(page) > 0 && page[0].Seq == seq {
		return page[0], true
	}
	return event.Event{}, false
}
