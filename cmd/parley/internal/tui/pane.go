package tui

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
)

// place identifies a conversation, or one of its threads if root is not 0.
type place struct {
	in   *conversation
	root uint64
}

// pane shows a sliding window of the history of a conversation or thread. A conversation's sequence numbers have no
// gaps, so loadedThrough determines exactly whether an event extends the window or a page is missing.
type pane struct {
	place
	messages []*message // contiguous and in order
	hasOlder bool
	// loadedThrough is the sequence number up to which the window is complete: from its first message on, it has every
	// message of the conversation or thread.
	loadedThrough uint64
	notes         []string

	loaded  bool
	stale   bool // the window must be refetched
	loading bool // one request runs at a time
	// generation is incremented whenever the window is discarded, so that responses still in flight are ignored.
	generation int
	// pendingUpdates holds the changes that arrived during a fetch, which may be newer than the fetched page.
	pendingUpdates []func(*event.Event) bool
	failure        error
	failedAt       time.Time

	top position // scroll position; zero follows the newest message
	// seqAtBottom is the last sequence number that was loaded when the view last reached the bottom.
	seqAtBottom uint64
	selected    uint64 // selected message, or 0 if the draft has focus

	read           uint64 // last message shown or skipped
	skipMode       skipMode
	pinnedToUnread bool // top was set automatically to keep an unread message visible
	// showNewDivider draws a "new" divider above the first message from another user after newDividerAfter.
	showNewDivider  bool
	newDividerAfter uint64
	// leftPartlyRead is true if the pane still had unread messages when it was last visible.
	leftPartlyRead bool

	seenReplies map[uint64]bool // in a thread, the replies visible during this visit

	// These fields hold the pane's geometry and rendered rows. They are recomputed after every update.
	x, width, height int // height counts only message rows
	rows             []row
	offset           int            // index of the first visible row
	noticeRows       map[uint64]int // the last row of each unread notice, by ID
}

// skipMode determines whether the messages above the view count as read after a jump to the end.
type skipMode uint8

const (
	skipNone skipMode = iota
	skipRead          // nothing was unread when the visit began
	// skipUnread means that the user jumped to the end, so the skipped messages count as read.
	skipUnread
)

// position is a row offset from the start of a message. It is unaffected by rows added above that message.
type position struct {
	seq uint64
	row int
}

const (
	pageSize   = 60
	windowSize = 5 * pageSize // bounds memory use and the work after a resize
)

// enter positions the pane when the user opens it: at the first unread message, or at the end.
func (p *pane) enter(read uint64, hasUnread bool) {
	p.selected = 0
	p.read = read
	p.seenReplies = nil
	p.newDividerAfter = read
	p.showNewDivider = hasUnread
	if hasUnread {
		p.moveTo(read + 1)
	} else {
		p.toEnd()
		p.skipMode = skipRead
	}
}

func (p *pane) jumpTo(seq uint64) {
	p.moveTo(seq)
	p.selected = seq
}

// contextRows is the number of rows kept visible above the target of a jump.
const contextRows = 3

func (p *pane) moveTo(seq uint64) {
	p.top = position{seq, -contextRows}
	p.skipMode = skipNone
	p.pinnedToUnread = false
	if len(p.messages) == 0 || (seq < p.messages[0].Seq && p.hasOlder) || seq > p.loadedThrough+1 {
		p.discard()
	}
}

// toEnd scrolls to the newest message and follows new ones, skipping any unread messages before it.
func (p *pane) toEnd() {
	p.top = position{}
	p.selected = 0
	p.skipMode = skipUnread
	// Stay at the end even if the user is away, in which case nothing is marked as read.
	p.seqAtBottom = p.in.Last
	if !p.loaded || p.in.Last > p.loadedThrough+pageSize {
		p.discard()
	}
}

func (p *pane) discard() {
	p.messages = nil
	p.loadedThrough = 0
	p.loaded = false
	p.loading = false
	p.stale = true
	p.hasOlder = false
	p.generation++
}

func (p *pane) reload() { p.stale = true }

func (p *pane) hasNewer() bool { return p.loadedThrough < p.in.Last }

// contains reports whether a message belongs in this thread or, if there is no thread root, in the conversation's main
// view.
func (at place) contains(placement chat.Placement, replyTo uint64) bool {
	if at.root == 0 {
		return placement != chat.InThread
	}
	return placement != chat.InConversation && replyTo == at.root
}

// add appends a message from the feed, if it directly follows the window.
func (p *pane) add(e event.Event) {
	p.in.Last = max(p.in.Last, e.Seq)
	if !p.loaded || e.Seq != p.loadedThrough+1 {
		return
	}
	p.loadedThrough = e.Seq
	if p.contains(e.Placement, e.ReplyTo) {
		p.messages = append(p.messages, &message{Event: e})
		p.trim()
	}
}

// updateMessages calls apply for each loaded message, and redraws those for which it reports a change.
func (p *pane) updateMessages(apply func(*event.Event) bool) {
	if p.loading {
		p.pendingUpdates = append(p.pendingUpdates, apply)
	}
	for _, msg := range p.messages {
		if apply(&msg.Event) {
			msg.rows = nil
		}
	}
}

// index returns the position of the first message whose sequence number is at least seq.
func (p *pane) index(seq uint64) (i int, exact bool) {
	return slices.BinarySearchFunc(p.messages, seq, func(m *message, seq uint64) int { return cmp.Compare(m.Seq, seq) })
}

// trim drops the messages that are farthest from the view.
func (p *pane) trim() {
	// With a smaller window, prefetching would immediately reload the dropped messages.
	size := max(windowSize, 4*p.height+2*pageSize)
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
	p.loadedThrough = p.messages[size-1].Seq
}

// loadNextPage fetches the next page of history that the view needs, prefetching one screen ahead.
func (m *model) loadNextPage(p *pane) {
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
		q.After = p.loadedThrough
	case p.hasOlder && len(p.messages) == 0:
		q.Before = p.loadedThrough + 1
	case p.hasOlder && p.offset < p.height:
		q.Before = p.messages[0].Seq
	default:
		return
	}
	m.fetchPage(p, q, anew)
}

func (m *model) fetchPage(p *pane, q replica.History, anew bool) {
	p.loading = true
	p.stale = false
	p.pendingUpdates = nil
	jumps := p.generation
	last := p.in.Last
	queryAsync(m, func() (cluster.Page, error) { return m.backend.page(q) }, func(page cluster.Page, err error) {
		if p.generation != jumps {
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
			p.in.accessErr = nil
			p.applyPage(q, page, anew)
		case problem.HasCode(err, string(chat.NoSuchRoom)):
			m.revokeAccess(p.in, err)
		case p.in.accessErr != nil: // an outage doesn't restore access
			p.failure = p.in.accessErr
		case problem.From(err).Exit != exit.NotApplied: // the account can't read it
			p.messages = nil
			p.loaded = false
			p.selected = 0
		}
	})
}

func (p *pane) applyPage(q replica.History, page cluster.Page, anew bool) {
	p.in.Last = max(p.in.Last, page.Last)
	p.in.nameReusedSince = page.Partner.Namesake
	p.in.Partner = cmp.Or(p.in.Partner, page.Partner.UID)
	if anew {
		p.messages = nil
		p.loadedThrough = 0
		p.notes = page.Notes
		p.loaded = true
		p.hasOlder = (q.Latest && page.More) || q.After > p.root
	}
	if q.Before != 0 {
		p.prepend(q.Before, page)
	} else if anew || q.After <= p.loadedThrough { // otherwise the window was trimmed during the fetch
		p.extend(page, page.More && !q.Latest)
	}
	for _, apply := range p.pendingUpdates {
		p.updateMessages(apply)
	}
	p.trim()
}

func (p *pane) prepend(before uint64, page cluster.Page) {
	if len(p.messages) > 0 && p.messages[0].Seq != before { // the window was trimmed during the fetch
		return
	}
	p.hasOlder = page.More
	p.notes = page.Notes
	p.messages = append(p.messagesOf(page, 0), p.messages...)
}

func (p *pane) extend(page cluster.Page, more bool) {
	p.messages = append(p.messages, p.messagesOf(page, p.loadedThrough)...)
	if more && len(page.Messages) > 0 {
		page.Last = page.Messages[len(page.Messages)-1].Seq
	}
	p.loadedThrough = max(p.loadedThrough, page.Last)
}

// messagesOf returns the page's messages after the given sequence number. Every page of a thread includes the root,
// which is kept only if there are no older replies.
func (p *pane) messagesOf(page cluster.Page, after uint64) (list []*message) {
	for _, e := range page.Messages {
		if e.Seq > after && (e.Seq != p.root || !p.hasOlder) {
			list = append(list, &message{Event: e})
		}
	}
	return list
}
