package main

import (
	"parley/core/chat"
	"parley/core/replica"
)

// event is one thing that the feed told, with all that is needed to show it. Its JSON is the format
// of the inbox file. In a room, Members are 0 and the room's id, and Names are those of the room and the author.
type event struct {
	N         uint64    `json:"n"` // place in the feed; 0: not from the feed
	Epoch     uint64    `json:"epoch"`
	Pos       uint64    `json:"pos"`
	Kind      string    `json:"kind"`
	Me        uint64    `json:"me"`
	Members   [2]uint64 `json:"members"`
	Names     [2]string `json:"names"`
	Seq       uint64    `json:"seq"`
	To        uint64    `json:"to,omitempty"` // undeliverable, skipped: messages Seq to To
	From      uint64    `json:"from,omitempty"`
	Date      int64     `json:"date,omitempty"`
	Body      string    `json:"body,omitempty"`
	ReplyTo   uint64    `json:"reply,omitempty"`
	Recreated int64     `json:"recreated,omitempty"`
	More      bool      `json:"more,omitempty"` // N is not complete without what follows

	Conversation chat.ConversationID `json:"conv,omitempty"`
	Notice       bool                `json:"notice,omitempty"` // the message tells what its author did to the room
	Edited       bool                `json:"edited,omitempty"` // without a body: taken back
	Mention      bool                `json:"mention,omitempty"`
	Quote        *quote              `json:"quote,omitempty"`
	Change       chat.EventKind      `json:"change,omitempty"` // of a membership
}

// The kinds of events.
const (
	kindMessage       = "msg"
	kindUndeliverable = "undeliverable"
	kindEdit          = "edit"
	kindMembership    = "membership"
	kindSkipped       = "skipped" // messages of a room that are too many for a terminal
)

// membershipChanges has the words for what can happen to one's membership.
var membershipChanges = map[chat.EventKind]struct{ state, role, text string }{
	chat.JoinedEvent:  {"joined", "", "you are now a member of"},
	chat.LeftEvent:    {"left", "", "you have left"},
	chat.RemovedEvent: {"removed", "", "you were removed from"},
	chat.OwnerEvent:   {"role set", "owner", "you are now an owner of"},
	chat.MemberEvent:  {"role set", "member", "you are no longer an owner of"},
}

// membersOf is event.Members, which tells conversations apart.
func membersOf(members [2]chat.UID, id chat.ConversationID) [2]uint64 {
	if members[0] == 0 {
		return [2]uint64{0, uint64(id)}
	}
	return [2]uint64{uint64(members[0]), uint64(members[1])}
}

func (e *event) inRoom() bool { return chat.IsRoom(e.Names[0]) }

// isIn reports whether the event belongs to the conversation of that name.
func (e *event) isIn(name string) bool {
	if id := chat.ParseWhere(name).ID; id != 0 {
		return e.Conversation == id
	}
	return sameName(e.peer(), name)
}

func (e *event) unsent() bool { return e.Edited && e.Body == "" }

// peer is the name of whom the conversation is with: one's own, of a note to oneself.
func (e *event) peer() string {
	if e.Members[0] == e.Me {
		return e.Names[1]
	}
	return e.Names[0]
}

// mine reports whether I said it; a note to oneself counts as received.
func (e *event) mine() bool { return e.From == e.Me && e.Members[0] != e.Members[1] }

// own reports whether this account wrote it, be it to itself.
func (e *event) own() bool { return (e.Kind == kindMessage || e.Kind == kindEdit) && e.From == e.Me }

// author is the name of who said it.
func (e *event) author() string {
	if e.From == e.Members[0] {
		return e.Names[0]
	}
	return e.Names[1]
}

// event is a message as this device shows it.
func (d *device) event(members [2]chat.UID, names [2]string, pos replica.Pos, m *chat.Message) event {
	return event{
		Epoch: pos.Epoch, Pos: m.Index, Kind: kindMessage, Me: uint64(d.UID),
		Members: membersOf(members, m.Conversation), Names: names,
		Seq: m.Seq, From: uint64(m.Author), Date: m.Date, Body: m.Body, ReplyTo: m.ReplyTo,
		Conversation: m.Conversation, Notice: m.Notice, Edited: m.Edited != 0,
		Mention: chat.IsRoom(names[0]) && !m.Notice && m.Author != d.UID && chat.Mentions(m.Body, d.Account),
	}
}
