package linearizability

import (
	"cmp"
	"slices"
)

// Responses contain sequence numbers, which determine most of a conversation's order. This file uses them to spare
// Porcupine the orders that are bound to fail, and those that are no better than another. None of it changes a verdict,
// which TestSearchAgreesWithBruteForce verifies.

// pruner holds what the search of one partition needs.
type pruner struct {
	*partition
	entries            []*entry // in order of start time, without the optional ones that no response needs
	order              numberedOps
	unexplainedBySeq   map[uint64]*message // see partition.unexplainedMessages
	blockingPagesBySeq map[uint64]int32    // the number of pages that block sends, by their last sequence number

	// lastPageByText holds, for a text that an edit can replace but none can restore, the latest page that shows it.
	lastPageByText map[textVersion]*entry
}

// textVersion identifies one text that a message has had. The original text is identified without its contents.
type textVersion struct {
	editedRow
	edited bool
}

func versionOf(number uint64, m *message) textVersion {
	if !m.edited {
		return textVersion{editedRow{seq: number}, false}
	}
	return textVersion{editedRow{number, m.text}, true}
}

// numberedOps lists operations in the order that their sequence numbers require.
type numberedOps []numberedOp

// numberedOp is an operation whose response places it in the conversation.
type numberedOp struct {
	key           uint64 // sendKey or pageKey
	latestCall    int64  // the latest start of this operation and all before it
	firstResponse int64  // the earliest response to this operation or any after it
}

func sendKey(number uint64) uint64 { return 2 * number }
func pageKey(last uint64) uint64   { return 2*last + 1 }

// pageProgress counts the page reads that the search has ordered since the last message.
type pageProgress struct{ pages, ranked int32 }

func newPruner(p *partition) *pruner {
	s := &pruner{partition: p, order: sortNumbered(p), unexplainedBySeq: p.unexplainedMessages(),
		blockingPagesBySeq: map[uint64]int32{}}
	editedRows := p.editedRows()
	var unknownSends []*entry
	for _, e := range p.entries {
		switch {
		case e.mayPost():
			unknownSends = append(unknownSends, e)
		case e.kind == fill:
			s.entries = append(s.entries, s.withFixedSeq(e, e.after+1, e.seq))
		case !e.optional || e.kind != edit || editedRows[editedRowOf(e)]:
			s.entries = append(s.entries, e)
		}
	}
	if p.hasGaps() {
		slices.SortStableFunc(unknownSends, byStart)
		s.addUnknownSends(unknownSends)
	}
	slices.SortStableFunc(s.entries, byStart)
	s.rankPages(s.findLastPages())
	return s
}

func byStart(a, b *entry) int { return cmp.Compare(a.from, b.from) }

func sortNumbered(p *partition) (list numberedOps) {
	for _, e := range p.entries {
		switch {
		case e.optional:
		case e.kind == send, e.kind == deliver:
			list = append(list, numberedOp{sendKey(e.seq), e.from, e.to})
		case e.kind == read:
			list = append(list, numberedOp{pageKey(e.seq), e.from, e.to})
		}
	}
	slices.SortFunc(list, func(a, b numberedOp) int { return cmp.Compare(a.key, b.key) })
	for i := 1; i < len(list); i++ {
		j := len(list) - 1 - i
		list[i].latestCall = max(list[i].latestCall, list[i-1].latestCall)
		list[j].firstResponse = min(list[j].firstResponse, list[j+1].firstResponse)
	}
	return list
}

// window returns the times between which the message with a sequence number must have been posted.
func (list numberedOps) window(number uint64) (from, to int64) {
	i, _ := slices.BinarySearchFunc(list, sendKey(number), func(op numberedOp, key uint64) int {
		return cmp.Compare(op.key, key)
	})
	to = endOfTime
	if i > 0 {
		from = list[i-1].latestCall
	}
	if i < len(list) {
		to = list[i].firstResponse
	}
	return from, to
}

// withFixedSeq returns a copy of an entry that definitely posted the messages first to last.
func (s *pruner) withFixedSeq(e *entry, first, last uint64) *entry {
	pin := *e
	pin.optional = false
	pin.unanswered = false
	pin.seq = last
	from, _ := s.order.window(first)
	_, to := s.order.window(last)
	pin.from = max(e.from, from)
	pin.to = max(pin.from, to)
	return &pin
}

// mayFillGap reports whether an optional send may have posted the message with a sequence number.
func (s *pruner) mayFillGap(e *entry, m *message, number uint64) bool {
	shown := s.unexplainedBySeq[number]
	return (e.unanswered || e.seq == number) && (shown == nil || shown.mayBeVersionOf(m))
}

// mayBeVersionOf reports whether a message in a page may be the original message, or that message after an edit.
func (m *message) mayBeVersionOf(original *message) bool {
	if m.edited {
		return m.matches(&message{author: original.author, edited: true, anyText: true})
	}
	return m.matches(original)
}

// maxUnknownSends limits the work of addUnknownSends, which can be quadratic and is not part of the budget.
const maxUnknownSends = 30_000

// addUnknownSends adds the sends without a known outcome to the entries. They would be pending in every later segment,
// so it gives them sequence numbers wherever the choice is forced or makes no difference.
func (s *pruner) addUnknownSends(sends []*entry) {
	hasDeliveries := slices.ContainsFunc(sends, func(e *entry) bool { return e.kind == deliver }) // their text may vary
	if hasDeliveries || len(sends) > maxUnknownSends {
		s.entries = append(s.entries, sends...)
		return
	}
	sends = slices.DeleteFunc(sends, func(e *entry) bool {
		return !e.unanswered && (s.ackedBySeq[e.seq] != nil || e.seq > s.highestSeq)
	})
	gaps, sends := s.assignOnlyCandidates(s.firstGaps(len(sends)), sends)
	if pins := s.assignEarliestSends(gaps, sends); pins != nil {
		sends = pins
	}
	s.entries = append(s.entries, sends...)
}

// assignEarliestSends gives each gap the earliest send that fits it. It returns nil unless that is as good as any other
// choice, which holds if all sends fit all gaps, or if no other choice would let a gap be filled sooner.
func (s *pruner) assignEarliestSends(gaps []uint64, sends []*entry) []*entry {
	var selective, open []uint64
	for _, gap := range gaps {
		if slices.ContainsFunc(sends, func(e *entry) bool { return !s.mayFillGap(e, e.messages[0], gap) }) {
			selective = append(selective, gap)
		} else {
			open = append(open, gap)
		}
	}
	pins := []*entry{}
	unused := slices.Clone(sends)
	for _, gap := range slices.Concat(selective, open) {
		fits := func(e *entry) bool { return s.mayFillGap(e, e.messages[0], gap) }
		first := slices.IndexFunc(sends, fits)
		i := slices.IndexFunc(unused, fits)
		switch soonest, _ := s.order.window(gap); {
		case first < 0, i < 0 && len(selective) == 0:
			continue // no order is valid
		case len(selective) > 0 && (i < 0 || unused[i].from > max(soonest, sends[first].from)):
			return nil
		}
		pins = append(pins, s.withFixedSeq(unused[i], gap, gap))
		unused = slices.Delete(unused, i, i+1)
	}
	return pins
}

// firstGaps returns up to limit sequence numbers that no operation is known to have received, in order.
func (p *partition) firstGaps(limit int) (gaps []uint64) {
	fillEnds := map[uint64]uint64{}
	for _, e := range p.entries {
		if e.kind == fill {
			fillEnds[e.after+1] = e.seq
		}
	}
	for n := uint64(1); n <= p.highestSeq && len(gaps) < limit; n++ {
		if end, isFilled := fillEnds[n]; isFilled {
			n = end
		} else if p.ackedBySeq[n] == nil {
			gaps = append(gaps, n)
		}
	}
	return gaps
}

// assignOnlyCandidates fixes the sequence number of each send that is the only explanation of a message in a page. It
// returns the gaps and sends that remain.
func (s *pruner) assignOnlyCandidates(gaps []uint64, sends []*entry) ([]uint64, []*entry) {
	byText := map[string][]*entry{}
	var notices []*entry
	for _, e := range sends {
		if m := e.messages[0]; m.anyText {
			notices = append(notices, e)
		} else {
			byText[m.text] = append(byText[m.text], e)
		}
	}
	isPinned := map[*entry]bool{}
	gaps = slices.DeleteFunc(gaps, func(gap uint64) bool {
		shown := s.unexplainedBySeq[gap]
		if shown == nil {
			return false
		}
		candidates := slices.Concat(byText[shown.text], notices)
		if shown.edited {
			candidates = slices.Clone(sends)
		}
		candidates = slices.DeleteFunc(candidates, func(e *entry) bool {
			return isPinned[e] || !s.mayFillGap(e, e.messages[0], gap)
		})
		if len(candidates) == 1 {
			isPinned[candidates[0]] = true
			s.entries = append(s.entries, s.withFixedSeq(candidates[0], gap, gap))
		}
		return len(candidates) == 1
	})
	return gaps, slices.DeleteFunc(sends, func(e *entry) bool { return isPinned[e] })
}

// findLastPages sets lastPageByText, and returns the sequence numbers of the messages that are ever edited.
func (s *pruner) findLastPages() (isEdited map[uint64]bool) {
	isEdited = map[uint64]bool{}
	writers := map[editedRow]int{}
	for _, e := range s.entries {
		if e.kind == edit {
			isEdited[e.seq] = true
			writers[editedRowOf(e)]++
		}
	}
	s.lastPageByText = map[textVersion]*entry{}
	for _, e := range s.entries {
		for _, m := range e.page() {
			if !isEdited[m.seq] || m.anyText {
				continue
			}
			v := versionOf(m.seq, m)
			canRecur := m.edited && (writers[v.editedRow] > 1 || s.importedAs(m))
			if last := s.lastPageByText[v]; !canRecur && (last == nil || last.seq < e.seq) {
				s.lastPageByText[v] = e
			}
		}
	}
	return isEdited
}

// pageBefore returns a later page that shows the text which an edit would replace, or nil.
func (s *pruner) pageBefore(at *searchNode, e *entry) *entry {
	page := s.lastPageByText[versionOf(e.seq, at.messages.at(e.seq))]
	if page == nil || page.seq <= at.messageCount {
		return nil
	}
	return page
}

// rankPages prepares two pruning rules. First, a message is ordered only after the page reads that end just before it.
// Second, page reads with the same last message are ordered by start time, unless they show a message that is ever
// edited.
func (s *pruner) rankPages(isEdited map[uint64]bool) {
	ranked := map[uint64]int32{}
	for _, e := range s.entries {
		if e.kind != read {
			continue
		}
		// A stale page must not block sends, so that the search fails at that page rather than long before it.
		_, deadline := s.order.window(e.seq + 1)
		e.blocksSends = e.from <= deadline
		e.rank = 0
		if !e.blocksSends {
			continue
		}
		s.blockingPagesBySeq[e.seq]++
		if !slices.ContainsFunc(e.messages, func(m *message) bool { return isEdited[m.seq] }) {
			ranked[e.seq]++
			e.rank = ranked[e.seq]
		}
	}
}

// isWorthTrying reports whether it is worth trying an entry at a position.
func (s *pruner) isWorthTrying(at *searchNode, e *entry) bool {
	next := at.messageCount + 1
	switch {
	case e.kind == read:
		return e.seq == at.messageCount && (e.rank == 0 || e.rank == at.ranked+1)
	case e.kind == edit:
		return s.pageBefore(at, e) == nil
	case e.kind != send && e.kind != deliver && e.kind != fill:
		return true
	case !e.optional:
		return (e.kind == fill || len(e.messages) > 1 || e.seq == next) && at.pages == s.blockingPagesBySeq[at.messageCount]
	case next > s.highestSeq || s.ackedBySeq[next] != nil || at.pages != s.blockingPagesBySeq[at.messageCount]:
		return false
	case e.kind == deliver:
		it, exists := at.items[e.item]
		return exists && s.mayFillGap(e, it.message, next)
	}
	return s.mayFillGap(e, e.messages[0], next)
}

// after returns the progress once an entry has taken effect.
func (p pageProgress) after(e *entry) pageProgress {
	switch {
	case e.kind == send, e.kind == deliver, e.kind == fill:
		return pageProgress{}
	case e.blocksSends:
		return pageProgress{p.pages + 1, max(p.ranked, e.rank)}
	}
	return p
}
