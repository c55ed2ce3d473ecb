package tui

import (
	"cmp"
	"slices"
)

// rowOf returns the first row of the first message whose sequence number is at least seq.
func (p *pane) rowOf(seq uint64) int {
	i, _ := slices.BinarySearchFunc(p.rows, seq, func(r row, seq uint64) int { return cmp.Compare(r.seq, seq) })
	return i
}

func (p *pane) lastOffset() int { return max(0, len(p.rows)-p.height) }

// inView returns the visible rows.
func (p *pane) inView() []row { return p.rows[p.offset:min(len(p.rows), p.offset+p.height)] }

// scrollTo scrolls the given row to the top. At the bottom, the pane resumes following new messages.
func (p *pane) scrollTo(offset int) {
	p.offset = max(0, min(offset, p.lastOffset()))
	switch {
	case len(p.messages) == 0:
	case p.offset == p.lastOffset() && !p.hasNewer():
		p.top = position{}
		p.seqAtBottom = p.loadedThrough
	default:
		first := p.rows[min(p.offset, len(p.rows)-1)] // a dialog may leave no rows visible
		seq := min(max(first.seq, p.messages[0].Seq), p.messages[len(p.messages)-1].Seq)
		p.top = position{seq, p.offset - p.rowOf(seq)}
	}
}

// scroll scrolls by rows and clears the selection, so that no key acts on an off-screen message.
func (p *pane) scroll(rows int) {
	p.selected = 0
	p.skipMode = skipNone
	p.pinnedToUnread = false
	p.scrollTo(p.offset + rows)
}

// placeView recomputes the scroll offset after the rows have been laid out.
func (p *pane) placeView() {
	p.offset = p.lastOffset()
	switch unread := p.firstUnread(); {
	case p.top.seq != 0:
		p.scrollTo(p.rowOf(p.top.seq) + p.top.row)
	case unread > p.seqAtBottom && p.skipMode == skipNone && p.rowOf(unread) < p.offset:
		p.scrollTo(p.rowOf(unread)) // don't let unseen messages scroll away
		p.pinnedToUnread = true
	}
	if _, found := p.index(p.selected); found {
		p.scrollTo(min(p.rowOf(p.selected), max(p.offset, p.rowOf(p.selected+1)-p.height)))
	}
}

// moveSelection selects the previous or next message. Moving past the last message focuses the draft.
func (p *pane) moveSelection(step int) {
	p.pinnedToUnread = false
	i, _ := p.index(p.selected)
	if view := p.inView(); p.selected == 0 && len(view) > 0 {
		i, _ = p.index(view[len(view)-1].seq + 1)
	}
	switch i += step; {
	case i >= 0 && i < len(p.messages):
		p.selected = p.messages[i].Seq
	case i >= len(p.messages) && !p.hasNewer():
		p.selected = 0
	}
}
