package tui

import (
	"maps"

	"parley/cmd/parley/internal/event"
	"parley/core/chat"
)

// readMarks are those that the servers have not confirmed yet.
type readMarks struct {
	conversations event.ReadMarks
	threads       event.ThreadMarks
	requests      throttle
}

func newReadMarks() readMarks {
	return readMarks{conversations: event.ReadMarks{}, threads: event.ThreadMarks{}}
}

// firstUnread is the number of the first message of others in the window that was not shown; 0: there is none.
func (p *pane) firstUnread() uint64 {
	i, _ := p.index(p.read + 1)
	for _, msg := range p.messages[i:] {
		if !msg.Own() {
			return msg.Seq
		}
	}
	return 0
}

func (p *pane) hasUnreadAbove() bool {
	unread := p.firstUnread()
	return unread != 0 && (p.rowOf(unread+1) <= p.offset || (p.hasOlder && p.messages[0].Seq > p.read+1))
}

// noteShown moves the read mark over the messages whose last row is in view. A mark is one number, so it stays where
// it is while an unread message lies above the view, unless the person has skipped to the end.
func (m *model) noteShown(p *pane) {
	unread := p.firstUnread()
	if m.blurred && unread != 0 && !p.skips {
		p.hasNew = true
		p.newAfter = p.read
	}
	if !p.loaded || m.blurred || len(m.dialogs) > 0 || p.height == 0 {
		p.skips = p.skips && !p.loaded
		return
	}
	if !p.hasUnreadAbove() || p.skips {
		i, _ := p.index(p.read + 1)
		for ; i < len(p.messages) && p.rowOf(p.messages[i].Seq+1) <= p.offset+p.height; i++ {
			m.markRead(p, p.messages[i].Event)
		}
	}
	p.skips = p.skips && p.hasNewer()
	p.halfRead = p.hasNewer() || p.firstUnread() != 0
}

func (m *model) markRead(p *pane, e event.Event) {
	p.read = e.Seq
	if !p.in.Member {
		return
	}
	if p.root != 0 {
		m.marks.threads.With(e)
	}
	// A mention in a thread counts until the conversation's mark has passed it.
	restIsRead := m.main.loaded && !m.main.hasNewer() && m.main.firstUnread() == 0
	if e.Seq > p.in.Read && (p.root == 0 || restIsRead) {
		m.marks.conversations.With(e)
	}
}

func (m *model) sendMarks() {
	r := &m.marks
	if len(r.conversations)+len(r.threads) == 0 || !r.requests.begin() {
		return
	}
	marks := maps.Clone(r.conversations)
	inThreads := maps.Clone(r.threads)
	m.do(func() error { return m.backend.markRead(marks, inThreads) }, func(error) { // the outbox tries again
		r.requests.running = false
		maps.DeleteFunc(r.conversations, func(id chat.ConversationID, seq uint64) bool { return seq <= marks[id] })
		maps.DeleteFunc(r.threads, func(root event.MessageID, seq uint64) bool { return seq <= inThreads[root] })
		for id := range marks {
			m.list.stale.add(id)
		}
		m.list.stale.threads = m.list.stale.threads || len(inThreads) > 0
	})
}
