package cluster

import (
	"context"

	"parley/cmd/parley/internal/event"
	"parley/core/chat"
	"parley/core/replica"
)

// Live changes are pushes that are no events: a message's activity, and who is typing. They are neither stored nor
// acknowledged.

// TakeLive gives the live changes that came with the events since the last call. Only a Reader with Live gets any.
func (r *Reader) TakeLive() []replica.Push {
	list := r.live
	r.live = nil
	return list
}

// NameOf gives the name of a conversation, which live changes lack. It is empty if no server tells.
func (r *Reader) NameOf(ctx context.Context, id chat.ConversationID) string {
	if r.names[id] == "" {
		reply, err := r.session.Link.Ask(ctx, replica.ListConversations{Only: chat.Where{ID: id}}, true)
		if err == nil && reply.Listing != nil && len(reply.Listing.Conversations) > 0 {
			r.names[id] = reply.Listing.Conversations[0].Name
		}
	}
	return r.names[id]
}

// Changed gives the message that a change is about, with the activity that the change has left.
func (r *Reader) Changed(ctx context.Context, c *replica.ActivityChange) (_ event.Event, found bool) {
	e, found := r.message(ctx, c.Conversation, c.Seq)
	if blocks := (blockList{session: r.session}); !found || blocks.hideEdit(ctx, &e) {
		return event.Event{}, false
	}
	a := c.Activity
	if e.Unsent() { // the push does not know
		a.Reactions = nil
		a.PinnedBy = ""
	}
	e.Activity = &a
	return e, true
}

// MayBeReply reports whether a change was made by a reply in the message's thread, or no server tells.
func (r *Reader) MayBeReply(ctx context.Context, c *replica.ActivityChange) bool {
	if c.Activity.LastReply == 0 {
		return false
	}
	last, found := r.message(ctx, c.Conversation, c.Activity.LastReply)
	return !found || last.Pos == c.Activity.Changed
}

func (r *Reader) message(ctx context.Context, id chat.ConversationID, seq uint64) (_ event.Event, found bool) {
	reply, err := r.session.Link.Ask(ctx, replica.History{Conversation: id, After: seq - 1, Limit: 1}, true)
	if page := r.session.PageEvents(reply); err == nil && len(page) > 0 && page[0].Seq == seq {
		return page[0], true
	}
	return event.Event{}, false
}
