package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// Typing says that the device's account is writing in a conversation, or in the thread of its message Root. Any server
// takes it, answers at once, and passes it on to the others. It never enters the log, so it may be lost. A client
// repeats it every TypingEvery.
type Typing struct {
	In   chat.Where
	Root uint64
}

// TypingEvery is how often a client says that its user is still typing. Readers show that for twice as long.
const TypingEvery = 3 * time.Second

// A server passes on so many Typings of an account at once, then one each second.
const typingBurst = 3

// Typist is somebody who is typing, as servers tell each other and the members who are attached with Attach.Live.
type Typist struct {
	Conversation chat.ConversationID
	Root         uint64
	UID          chat.UID
	Name         string
}

func (Typing) level() uint8                         { return chat.FirstLevel }
func (Typing) price(*Machine) (messages, bytes int) { return 0, 0 }

func (q Typing) answer(m *Machine, a asking) {
	in, code := m.chat.Find(a.uid, q.In)
	isHeard := code == chat.OK && in.Member && !in.Archived && !m.chat.Blocks(a.uid, in.Partner)
	if isHeard && m.door.spend(m.now, usage{a.uid, typing}, time.Second, typingBurst) == 0 {
		t := &Typist{Conversation: in.ID, Root: q.Root, UID: a.uid, Name: m.chat.ShownName(a.uid)}
		m.pushTypist(t, a.out)
		for _, s := range m.raft.Members().Servers {
			if s.ID != m.cfg.Raft.ID && m.levels.of(s.ID) >= chat.Teams {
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
