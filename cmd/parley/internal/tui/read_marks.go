package tui

import (
	"parley/internal/terminal/attention"
	"parley/internal/terminal/event"
)

// This file reports which messages were on screen while the user was present. Package attention decides how far that
// moves the read marks.

// readMarks holds the read progress that has not been confirmed by the servers.
type readMarks struct {
	attention.Reader
	inFlight attention.Batch // the batch being sent
	requests throttle
}

// unsent returns all unconfirmed progress, including the batch in flight. It is called on exit.
func (r *readMarks) unsent() attention.Reader {
	r.PutBack(r.inFlight)
	return r.Reader
}

func (at place) toAttentionPlace() attention.Place {
	return attention.Place{Conversation: at.in.ID, Root: at.root}
}

// noteUserInput is called before a key press or click takes effect. A user who returns is assumed to have seen what is
// on screen.
func (m *model) noteUserInput() {
	wasThere := m.presence.IsPresent(m.now)
	m.presence.NoteInput(m.now)
	if wasThere {
		return
	}
	for _, p := range m.layout.panes {
		m.noteShown(p)
	}
}

// firstUnread returns the sequence number of the window's first unseen message from another user, or 0.
func (p *pane) firstUnread() uint64 {
	i, _ := p.index(p.read + 1)
	for _, msg := range p.messages[i:] {
		if !msg.Own() {
			return msg.Seq
		}
	}
	return 0
}

func (p *pane) endsAboveView(seq uint64) bool { return p.rowOf(seq+1) <= p.offset }
func (p *pane) endsBelowView(seq uint64) bool { return p.rowOf(seq+1) > p.offset+p.height }

func (p *pane) hasUnreadAbove() bool {
	unread := p.firstUnread()
	return unread != 0 && (p.endsAboveView(unread) || (p.hasOlder && p.messages[0].Seq > p.read+1))
}

// noteShown reports the messages whose last row is visible. Each is reported once per visit, so a message that is then
// marked as unread stays unread. Nothing is reported while an unread message is above the view, unless the user skipped
// to the end.
func (m *model) noteShown(p *pane) {
	present := m.presence.IsPresent(m.now)
	if !present && p.firstUnread() != 0 && p.skipMode == skipNone {
		p.showNewDivider = true
		p.newDividerAfter = p.read
	}
	if !p.loaded {
		return
	}
	if !present || len(m.dialogs) > 0 || p.height == 0 {
		p.skipMode = skipNone
		return
	}
	m.noteReplies(p)
	m.markNoticesSeen(p)
	if !p.hasUnreadAbove() || p.skipMode != skipNone {
		m.advanceRead(p)
	}
	if !p.hasNewer() {
		p.skipMode = skipNone
	}
	p.leftPartlyRead = p.hasNewer() || p.firstUnread() != 0
	m.acceptRoom(p.in)
}

// advanceRead moves the pane's read position past every message that ends in or above the view, and reports those that
// end in it as shown.
func (m *model) advanceRead(p *pane) {
	leftOut := false
	i, _ := p.index(p.read + 1)
	for ; i < len(p.messages) && !p.endsBelowView(p.messages[i].Seq); i++ {
		e := &p.messages[i].Event
		p.read = e.Seq
		switch {
		case p.endsAboveView(e.Seq):
			leftOut = leftOut || !e.Own()
		case !p.in.Member:
		case p.root != 0:
			m.marks.ShowInThread(*e)
		case e.Seq > p.in.Read:
			m.marks.Show(*e)
		}
	}
	hasMark := p.in.Member && p.in.ID != 0 // a conversation gets its ID with its first message
	if p.skipMode == skipUnread && hasMark && (leftOut || m.hasUnread(p.place)) {
		m.marks.Skip(p.toAttentionPlace(), p.read)
	}
}

func (m *model) hasUnread(at place) bool {
	if at.root == 0 {
		return at.in.unreadCount() > 0
	}
	a := m.list.facts.Thread(at.toAttentionPlace())
	return a != nil && a.Unread > 0
}

// noteReplies reports each visible reply regardless of the thread's read mark, because it may be a mention. Each is
// reported once per visit, so a reply that is then marked as unread stays unread.
func (m *model) noteReplies(p *pane) {
	view := p.inView()
	if p.root == 0 || len(view) == 0 || !p.in.Member {
		return
	}
	if p.seenReplies == nil {
		p.seenReplies = map[uint64]bool{}
	}
	i, _ := p.index(view[0].seq)
	for ; i < len(p.messages) && !p.endsBelowView(p.messages[i].Seq); i++ {
		e := &p.messages[i].Event
		if p.seenReplies[e.Seq] {
			continue
		}
		p.seenReplies[e.Seq] = true
		isNew := e.Seq > p.in.Read && !m.marks.Replies()[event.MessageID{Conversation: e.Conversation, Seq: e.Seq}]
		if isNew && e.Root() != 0 && !e.Own() {
			m.marks.ShowInThread(*e)
			m.list.changed = true
		}
	}
}

// acceptRoom clears the "new" badge of a room that the account was added to, even if it has no messages to read.
func (m *model) acceptRoom(c *conversation) {
	if !c.indicator.Added || c.addedBadgeCleared {
		return
	}
	c.addedBadgeCleared = true
	m.list.changed = true
	choice := attention.Accept(&c.Summary)
	m.runAsync(func() error { return m.backend.choose(choice) }, func(error) {}) // on failure, other devices keep the badge
}

// followMark updates the pane after another device or a command has moved the conversation's read marker.
func (p *pane) followMark(was, read uint64) {
	switch {
	case p.root != 0:
	case read < was:
		p.showNewDivider = true
		p.newDividerAfter = read
	case read > p.read:
		p.read = read
		if p.pinnedToUnread {
			p.top = position{}
		}
	}
}

func (m *model) sendMarks() {
	r := &m.marks
	if !r.IsDue() || !r.requests.begin() {
		return
	}
	batch := r.Take()
	r.inFlight = batch
	queryAsync(m, func() ([]attention.ReadStop, error) { return m.backend.markShown(batch) }, func(
		stops []attention.ReadStop, err error,
	) {
		r.requests.running = false
		r.inFlight = attention.Batch{}
		if err != nil {
			r.PutBack(batch)
			r.requests.startedThisTick = requestsPerTick
			return
		}
		r.Done(batch, stops)
		for at := range batch.Visits {
			m.list.stale.add(at.Conversation)
			m.list.stale.threads = m.list.stale.threads || at.Root != 0
		}
	})
}
