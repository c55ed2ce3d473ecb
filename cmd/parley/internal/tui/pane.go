package tui

import (
	"cmp"
	"slices"
	"time"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
)

// place is a conversation, or its thread of message root.
type place struct {
	in   *conversation
	root uint64
}

// pane shows a window of a place's history. The numbers of a conversation have no gaps, so through tells exactly
// whether an event continues the window, and whether a page is missing.
type pane struct {
	place
	messages []*message // in order, with none missing between them
	hasOlder bool
	through  uint64 // all messages of the place from the first of the window up to this number are in it
	notes    []string

	loaded   bool
	stale    bool                      // the window must be read anew
	loading  bool                      // one request runs at a time
	jumps    int                       // a page that was asked for before a jump is dropped
	changes  []func(*event.Event) bool // that came while loading, and may be newer than the page
	failure  error
	failedAt time.Time

	top       position // zero: the pane follows the end
	arrivedAt uint64   // through, when the view last came to the end
	selected  uint64   // 0: the keys go to the field

	read     uint64 // shown or skipped up to here
	passing  passing
	heldBack bool // top was set to keep an unread message in view, and not by the person
	hasNew   bool // a line stands above the first message of others behind newAfter
	newAfter uint64
	halfRead bool // it had unread messages when it was last on the screen

	replies map[uint64]bool // of a thread: those that were in view during this visit

	// These are set by arrange and layOutRows.
	x, width, height int // height counts only the rows for messages
	rows             []row
	offset           int // the first row in view
}

// passing says what becomes of the messages above the view, after a jump to the end: see noteShown.
type passing uint8

const (
	passesNothing passing = iota
	passesRead            // none was unread when the visit began
	passesUnread          // the person has asked for the end, so they count as read
)

// position is a row, counted from the first of a message. It stays in place when rows are added above.
type position struct {
	seq uint64
	row int
}

const (
	pageSize   = 60
	windowSize = 5 * pageSize // bounds the memory, and the work after a resize
)

// enter prepares a visit.
func (p *pane) enter(read uint64, hasUnread bool) {
	p.selected = 0
	p.read = read
	p.replies = nil
	p.newAfter = read
	p.hasNew = hasUnread
	if hasUnread {
		p.moveTo(read + 1)
	} else {
		p.toEnd()
		p.passing = passesRead
	}
}

func (p *pane) jumpTo(seq uint64) {
	p.moveTo(seq)
	p.selected = seq
}

// contextRows is how many rows stay in view above a message that is jumped to.
const contextRows = 3

func (p *pane) moveTo(seq uint64) {
	p.top = position{seq, -contextRows}
	p.passing = passesNothing
	p.heldBack = false
	if len(p.messages) == 0 || (seq < p.messages[0].Seq && p.hasOlder) || seq > p.through+1 {
		p.discard()
	}
}

// toEnd follows the newest messages, and skips what lies before them.
func (p *pane) toEnd() {
	p.top = position{}
	p.selected = 0
	p.passing = passesUnread
	p.arrivedAt = p.in.Last // without a person nothing becomes read, and the view must stay here all the same
	if !p.loaded || p.in.Last > p.through+pageSize {
		p.discard()
	}
}

func (p *pane) discard() {
	p.messages = nil
	p.through = 0
	p.loaded = false
	p.loading = false
	p.stale = true
	p.hasOlder = false
	p.jumps++
}

func (p *pane) reload() { p.stale = true }

func (p *pane) hasNewer() bool { return p.through < p.in.Last }

// holds reports whether a message of the conversation belongs to the place.
func (at place) holds(placement chat.Placement, replyTo uint64) bool {
	if at.root == 0 {
		return placement != chat.InThread
	}
	return placement != chat.InConversation && replyTo == at.root
}

// add takes a message of the feed.
func (p *pane) add(e event.Event) {
	p.in.Last = max(p.in.Last, e.Seq)
	if !p.loaded || e.Seq != p.through+1 {
		return
	}
	p.through = e.Seq
	if p.holds(e.Placement, e.ReplyTo) {
		p.messages = append(p.messages, &message{Event: e})
		p.trim()
	}
}

// change offers each message to a function, which reports whether it has changed it.
func (p *pane) change(apply func(*event.Event) bool) {
	if p.loading {
		p.changes = append(p.changes, apply)
	}
	for _, msg := range p.messages {
		if apply(&msg.Event) {
			msg.rows = nil
		}
	}
}

// index finds the first message whose number is at least seq.
func (p *pane) index(seq uint64) (i int, exact bool) {
	return slices.BinarySearchFunc(p.messages, seq, func(m *message, seq uint64) int { return cmp.Compare(m.Seq, seq) })
}

// trim drops the messages that are farthest from the view.
func (p *pane) trim() {
	size := max(windowSize, 4*p.height+2*pageSize) // or load would fetch again what is dropped
	excess := len(p.messages) - size
	if excess <= 0 {
		return
	}
	if i, _ := p.index(p.top.seq); p.top.seq == 0 || i+p.height/2 > len(p.messages)/2 {
		p.messages = slices.Delete(p.messages, 0, excess)
		p.hasOlder = true
		return
	}
	p.messages = slices.Delete(p.messages, size, len(p.messages))
	p.through = p.messages[size-1].Seq
}

// load asks for the page that the view needs next, a screen ahead of the person.
func (m *model) load(p *pane) {
	retries := p.failure == nil || (m.now.After(p.failedAt) && problem.From(p.failure).Exit == exit.NotApplied)
	mayAsk := p.stale || retries
	if p.loading || !m.list.loaded || p.in.Name == "" || !mayAsk {
		return
	}
	q := replica.History{Conversation: p.in.ID, Root: p.root, Limit: pageSize}
	if q.Conversation == 0 {
		q.With = p.in.Name
	}
	anew := p.stale || p.failure != nil
	switch {
	case anew && p.top.seq == 0:
		q.Latest = true
	case anew:
		q.After = p.top.seq - min(p.top.seq, pageSize/4)
	case p.hasNewer() && len(p.rows)-p.offset <= 2*p.height:
		q.After = p.through
	case p.hasOlder && len(p.messages) == 0:
		q.Before = p.through + 1
	case p.hasOlder && p.offset < p.height:
		q.Before = p.messages[0].Seq
	default:
		return
	}
	m.fetch(p, q, anew)
}

func (m *model) fetch(p *pane, q replica.History, anew bool) {
	p.loading = true
	p.stale = false
	p.changes = nil
	jumps := p.jumps
	last := p.in.Last
	ask(m, func() (cluster.Page, error) { return m.backend.page(q) }, func(page cluster.Page, err error) {
		if p.jumps != jumps {
			return
		}
		if err == nil && page.Last < last {
			err = cluster.ErrBehind
		}
		p.loading = false
		p.failure = err
		p.failedAt = m.now
		switch {
		case err == nil:
			p.in.lost = nil
			p.takePage(q, page, anew)
		case problem.HasCode(err, string(chat.NoSuchRoom)):
			m.lose(p.in, err)
		case p.in.lost != nil: // an outage changes nothing about that
			p.failure = p.in.lost
		case problem.From(err).Exit != exit.NotApplied: // the account may not read it
			p.messages = nil
			p.loaded = false
			p.selected = 0
		}
	})
}

func (p *pane) takePage(q replica.History, page cluster.Page, anew bool) {
	p.in.Last = max(p.in.Last, page.Last)
	p.in.namesake = page.Partner.Namesake
	p.in.Partner = cmp.Or(p.in.Partner, page.Partner.UID)
	if anew {
		p.messages = nil
		p.through = 0
		p.notes = page.Notes
		p.loaded = true
		p.hasOlder = (q.Latest && page.More) || q.After > p.root
	}
	if q.Before != 0 {
		p.prepend(q.Before, page)
	} else if anew || q.After <= p.through { // else the window was trimmed meanwhile
		p.extend(page, page.More && !q.Latest)
	}
	for _, apply := range p.changes {
		p.change(apply)
	}
	p.trim()
}

func (p *pane) prepend(before uint64, page cluster.Page) {
	if len(p.messages) > 0 && p.messages[0].Seq != before { // the window was trimmed meanwhile
		return
	}
	p.hasOlder = page.More
	p.notes = page.Notes
	p.messages = append(p.messagesOf(page, 0), p.messages...)
}

func (p *pane) extend(page cluster.Page, more bool) {
	p.messages = append(p.messages, p.messagesOf(page, p.through)...)
	if more && len(page.Messages) > 0 {
		page.Last = page.Messages[len(page.Messages)-1].Seq
	}
	p.through = max(p.through, page.Last)
}

// messagesOf takes those behind a number. Each page of a thread has the root, but it belongs only before the first.
func (p *pane) messagesOf(page cluster.Page, after uint64) (list []*message) {
	for _, e := range page.Messages {
		if e.Seq > after && (e.Seq != p.root || !p.hasOlder) {
			list = append(list, &message{Event: e})
		}
	}
	return list
}
