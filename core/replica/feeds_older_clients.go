package replica

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
)

// This file keeps feeds compatible with older clients. A client reports the highest feature level that it supports, and
// each event that it wouldn't understand is replaced with a direct message that describes the event in plain text.

// knows returns the highest feature level whose events the client supports.
func (a *Attach) knows() uint8 {
	if a.Rooms {
		return max(a.Level, chat.Rooms)
	}
	return max(a.Level, chat.FirstLevel)
}

// level returns the feature level that a client must support to understand the event.
func (p *Push) level() uint8 {
	if chat.IsGroup(p.Room) {
		return max(p.Event.Kind.Level(), chat.LevelGroupDMs)
	}
	if p.Room != "" {
		return max(p.Event.Kind.Level(), chat.Rooms)
	}
	return p.Event.Kind.Level()
}

// forClient adapts an event for a client that supports the given feature level. It never drops an event, because the
// client would treat the missing event number as a gap. Clients of versions 0.1 and 0.2 also close their stream when
// they see an unknown kind of event.
func (m *Machine) forClient(p Push, knows uint8) Push {
	// A client that supports only feature level Rooms watches a room by name. Deliver a rename notice under the room's
	// former name, or the client would stop showing the room's messages without explanation.
	if knows == chat.Rooms && p.Message != nil {
		p.Room = cmp.Or(p.Message.RenamedFrom(), p.Room)
	}
	// For clients older than feature level Teams, exclude erased messages from the event's range. Those clients fetch
	// each message by sequence number, and stop permanently if one is missing.
	if e := &p.Event; knows < chat.LevelErasure && p.isDirectMessageRange() {
		first := m.chat.Erasure().ErasedThrough(e.Conversation) + 1
		if first > e.To {
			return m.asDirectMessage(p,
				fmt.Sprintf("messages %d to %d of a direct conversation are erased", e.From, e.To))
		}
		e.From = max(e.From, first)
	}
	if p.level() <= knows {
		return p
	}
	hint := " [upgrade parley to use rooms and edits]"
	if p.level() > chat.Rooms {
		hint = " [upgrade parley to see this]"
	}
	return m.asDirectMessage(p, m.describeEvent(&p)+hint)
}

// isDirectMessageRange reports whether the event carries only a range of sequence numbers in a direct conversation.
func (p *Push) isDirectMessageRange() bool {
	return p.Room == "" && (p.Event.Kind == chat.CatchUpEvent || p.Event.Kind == chat.UndeliverableEvent)
}

// asDirectMessage replaces an event with a direct message with the given text, which every client can display.
func (m *Machine) asDirectMessage(p Push, text string) Push {
	e := p.Event
	// The made-up sender can't collide with an account, because no account has a conversation's ID, a room's name or
	// the name "system".
	from := chat.UID(e.Conversation)
	name := cmp.Or(p.Room, "system")
	msg := chat.Message{Index: e.Index, Seq: e.N, Author: from, Date: m.date, Body: text}
	if p.Message != nil {
		msg.Time = p.Message.Time
		msg.Date = p.Message.Date
		// Keep the account as the author of its own messages, or a bot that replies to every message would reply to
		// itself.
		if p.Message.Author == e.Account {
			msg.Author = e.Account
		}
	}
	old := Push{
		Event: chat.Event{Account: e.Account, N: e.N, Kind: chat.MessageEvent, Index: e.Index, From: e.N, To: e.N},
		Pos:   p.Pos, Check: p.Check, Message: &msg, Members: [2]chat.UID{from, e.Account},
		Names: [2]string{name, m.chat.ShownName(e.Account)},
	}
	if from > e.Account {
		slices.Reverse(old.Members[:])
		slices.Reverse(old.Names[:])
	}
	return old
}

func (m *Machine) describeEvent(p *Push) string {
	switch e := p.Event; e.Kind {
	case chat.CatchUpEvent:
		return fmt.Sprintf("you missed messages %d to %d", e.From, e.To)
	case chat.ErasedEvent:
		return "a message was erased before it reached you"
	case chat.InteractionEvent:
		return "someone used a button or slash command"
	case chat.ReactionAddedEvent, chat.ReactionRemovedEvent:
		return p.Author + " changed a reaction"
	case chat.JoinedEvent:
		return "you are a member now"
	case chat.LeftEvent, chat.RemovedEvent:
		return "you are no longer a member"
	case chat.OwnerEvent:
		return "you are an owner now"
	case chat.MemberEvent:
		return "you are no longer an owner"
	}
	if p.Message == nil {
		return "something happened that this program cannot show"
	}
	msg := p.Message
	author := m.chat.ShownName(msg.Author)
	switch {
	case msg.RemovedBy != "":
		return msg.RemovedBy + " removed a message of " + author
	case msg.AuthorErased:
		return "a message of " + author + " was erased"
	case msg.Unsent():
		return author + " took back a message"
	case p.Event.Kind == chat.EditEvent && (msg.Edited == 0 || msg.Body == chat.ReplacedBody):
		// The account may not be able to see the new text (see Machine.shown).
		return author + " edited a message"
	case p.Event.Kind == chat.EditEvent:
		return author + " edited a message: " + msg.Body
	case msg.Notice:
		return author + " " + msg.Body
	}
	return author + ": " + msg.Body
}
