package replica

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
)

// knows is the newest feature level whose events a client knows.
func (a *Attach) knows() uint8 {
	if a.Rooms {
		return max(a.Level, chat.Rooms)
	}
	return max(a.Level, chat.FirstLevel)
}

// level is what a client must know to read an event.
func (p *Push) level() uint8 {
	if chat.IsGroup(p.Room) {
		return chat.Teams
	}
	if p.Room != "" {
		return max(p.Event.Kind.Level(), chat.Rooms)
	}
	return p.Event.Kind.Level()
}

// forClient decides what a client that knows a level gets for an event. It always gets something under the event's
// number, because it takes a missing number for a gap. Clients of versions 0.1 and 0.2 also end their stream at an
// unknown kind.
func (m *Machine) forClient(p Push, knows uint8) Push {
	// its watch of a room compares names, and would fall silent without a word
	if knows == chat.Rooms && p.Message != nil {
		p.Room = cmp.Or(p.Message.RenamedFrom(), p.Room)
	}
	// it fetches them by number, and stops for good at a missing one
	if e := &p.Event; knows < chat.Teams && p.namesDirectMessages() {
		first := m.chat.ErasedThrough(e.Conversation) + 1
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
	return m.asDirectMessage(p, m.inWords(&p)+hint)
}

// namesDirectMessages says that an event gives only the numbers of messages in a direct conversation.
func (p *Push) namesDirectMessages() bool {
	return p.Room == "" && (p.Event.Kind == chat.CatchUpEvent || p.Event.Kind == chat.UndeliverableEvent)
}

// asDirectMessage gives the words for an event as a message that every client can show.
func (m *Machine) asDirectMessage(p Push, words string) Push {
	e := p.Event
	from := chat.UID(e.Conversation) // no account has a conversation's id …
	name := cmp.Or(p.Room, "system") // … or such a name
	msg := chat.Message{Index: e.Index, Seq: e.N, Author: from, Date: m.date, Body: words}
	if p.Message != nil {
		msg.Time = p.Message.Time
		msg.Date = p.Message.Date
		if p.Message.Author == e.Account { // else a program that answers each message would answer itself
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

func (m *Machine) inWords(p *Push) string {
	switch e := p.Event; e.Kind {
	case chat.CatchUpEvent:
		return fmt.Sprintf("you missed messages %d to %d", e.From, e.To)
	case chat.ErasedEvent:
		return "a message was erased before it reached you"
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
	case p.Event.Kind == chat.EditEvent && (msg.Edited == 0 || msg.Body == chat.ReplacedBody): // see shown
		return author + " edited a message"
	case p.Event.Kind == chat.EditEvent:
		return author + " edited a message: " + msg.Body
	case msg.Notice:
		return author + " " + msg.Body
	}
	return author + ": " + msg.Body
}
