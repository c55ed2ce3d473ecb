package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// This file pushes the updates that are not events, such as unread counts, reactions and typing indicators. They have
// no numbers, and a client that is offline misses them.

// ActivityChange carries a message's current activity (its reactions, pin and thread). It is pushed to the members who
// are attached with Attach.Live at that moment. Unlike an event, it is not queued: a client that was offline gets the
// activity when it reads the history.
type ActivityChange struct {
	Conversation chat.ConversationID
	Seq          uint64
	Activity     chat.Activity
}

// pushActivity sends the reactions, pin or thread summary that the last applied entry changed, if any, to the connected
// accounts that may see the message.
func (m *Machine) pushActivity(out *Output) {
	changed := m.outcome.Activity
	if changed == nil || !m.feeds.anyLive {
		return
	}
	readers := []chat.UID{m.outcome.Actor}
	if !m.outcome.Unseen {
		readers = m.chat.ReadersOfMessage(changed.Conversation, changed.Seq, m.outcome.Actor)
	}
	for _, uid := range readers {
		if m.feeds.hub.Readers(uint64(uid)) > 0 {
			m.pushLive(uid,
				Push{Activity: &ActivityChange{changed.Conversation, changed.Seq, *m.chat.Activity(uid, changed)}}, out)
		}
	}
}

// pushLive sends a push to each of the account's event feeds that asked for live updates (Attach.Live).
func (m *Machine) pushLive(uid chat.UID, p Push, out *Output) {
	for _, sub := range m.feeds.hub.Subs(uint64(uid)) {
		if s := m.feeds.find(sub); s.live {
			p.Conn = s.conn
			p.Sub = s.client
			p.Pos = m.pos(m.applied)
			out.Pushes = append(out.Pushes, p)
		}
	}
}

// pushReads pushes the unread counts that the last applied entry may have changed.
func (m *Machine) pushReads(out *Output) {
	o := &m.outcome
	if !m.feeds.anyReads {
		return
	}
	caller := o.Reader
	if o.Message != nil {
		caller = o.Message.Author
	}
	for _, e := range o.Events {
		if e.Kind == chat.InteractionEvent { // it has no conversation
			continue
		}
		m.pushUnreadCount(e.Account, e.Conversation, out)
		if e.Account == caller {
			caller = 0
		}
	}
	m.pushUnreadCount(caller, o.Result.Conversation, out)
	for _, uid := range o.Joined {
		m.pushUnreadCount(uid, o.Result.Conversation, out)
	}
}

func (m *Machine) pushUnreadCount(uid chat.UID, id chat.ConversationID, out *Output) {
	for _, sub := range m.feeds.hub.Subs(uint64(uid)) {
		if s := m.feeds.find(sub); s.reads {
			state, _ := m.chat.Describe(uid, chat.Where{ID: id})
			if state.Group && s.level < chat.LevelGroupDMs {
				continue
			}
			// For a private room that the account has left, the ID is the only field that is set.
			state.ID = id
			out.Pushes = append(out.Pushes, Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), Read: &state})
		}
	}
}

// pushUserGroups notifies the live feeds that support user groups if the last applied entry changed a group.
func pushUserGroups(m *Machine, out *Output) {
	if !m.outcome.UserGroupsChanged {
		return
	}
	for i := range m.feeds.subs {
		if s := &m.feeds.subs[i]; s.live && s.level >= chat.LevelUserGroups {
			out.Pushes = append(out.Pushes,
				Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), UserGroupsChanged: true})
		}
	}
}

// Typing reports that the user is typing in a conversation, or in the thread of the message Root. Any server accepts
// it, responds immediately and forwards it to the other servers. It never enters the log, so it may be lost. Clients
// repeat it every TypingEvery.
type Typing struct {
	In   chat.Where
	Root uint64
}

// TypingEvery is how often a client reports that its user is still typing. Recipients show the indicator for twice as
// long.
const TypingEvery = 3 * time.Second

// typingBurst is how many typing indicators a server forwards for an account in a burst. After that, it forwards one
// per second.
const typingBurst = 3

// Typist identifies a user who is typing. Servers send it to each other, and push it to members who are attached with
// Attach.Live.
type Typist struct {
	Conversation chat.ConversationID
	Root         uint64
	UID          chat.UID
	Name         string
}

func (Typing) price(*Machine) (messages, bytes int) { return 0, 0 }

func (q Typing) answer(m *Machine, a asking) {
	in, code := m.chat.Find(a.uid, q.In)
	isHeard := code == chat.OK && in.Member && !in.Archived && !m.chat.Blocks(a.uid, in.Partner)
	if isHeard && m.door.spend(m.now, usage{a.uid, typing}, time.Second, typingBurst) == 0 {
		t := &Typist{Conversation: in.ID, Root: q.Root, UID: a.uid, Name: m.chat.ShownName(a.uid)}
		m.pushTypist(t, a.out)
		for _, s := range m.raft.Members().Servers {
			if s.ID != m.cfg.Raft.ID {
				a.out.Sends = append(a.out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: s.ID, Typist: t})
			}
		}
	}
	m.reply(a.call, Reply{Class: session.Applied, Pos: m.pos(m.applied)}, a.out)
}

func (m *Machine) pushTypist(t *Typist, out *Output) {
	if !m.feeds.anyLive {
		return
	}
	for _, uid := range m.chat.ReadersOfMessage(t.Conversation, ^uint64(0), t.UID) {
		if uid != t.UID && m.feeds.hub.Readers(uint64(uid)) > 0 && !m.chat.Blocks(uid, t.UID) {
			m.pushLive(uid, Push{Typist: t}, out)
		}
	}
}
