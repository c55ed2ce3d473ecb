package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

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
	for _, uid := range m.chat.Readers(t.Conversation, ^uint64(0), t.UID) {
		if uid != t.UID && m.feeds.hub.Readers(uint64(uid)) > 0 && !m.chat.Blocks(uid, t.UID) {
			m.pushLive(uid, Push{Typist: t}, out)
		}
	}
}
