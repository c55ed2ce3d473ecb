package importer

import (
	"slices"

	"parley/core/chat"
	"parley/internal/slack/archive"
)

// This file pairs each stored message with its index entry, using the first method that works: the ts in its note, its
// date, its text, or its order within its millisecond. compare.go defines the terms.

// addStored pairs a message that was read back with its entry, using its note. A message without a note is buffered
// until all messages in its millisecond have been read.
func (c *comparison) addStored(read *chat.ImportedMessage) {
	t := c.target
	m := newStoredMessage(read)
	isOldestKept := m.Ordinal == t.current.Expired+1 && !m.isLate()
	if isOldestKept {
		t.lastComparison.expiredMs = m.date()
	}
	// A late message also flushes the buffer, because it may be a root whose stand-in must be paired first.
	endsWait := len(c.sameMillisecond) > 0 && (c.sameMillisecond[0].date() != m.date() || m.isLate())
	if endsWait {
		c.pairByDate()
	}
	if m.note.ts == 0 {
		c.inferNote(m)
		c.sameMillisecond = append(c.sameMillisecond, m)
	} else if c.converted != nil {
		c.pairWithoutID(m)
	} else if i, found := slices.BinarySearchFunc(t.entries, m.note.ts, compareTS); found {
		c.pair(i, m)
	}
}

// inferNote reconstructs as much of a missing note as possible.
func (c *comparison) inferNote(m *storedMessage) {
	m.note.parts = 1
	if m.Ordinal <= c.target.note.Unnoted {
		m.note.flags = noteNoBaseline
	}
	if m.importedAsDeleted() && m.date() < c.first/1e6 { // older than the first record of its export
		m.note.flags |= noteStandIn
	}
	// The edit time is unknown, so assume that it is that of the last message imported without notes. The export from
	// that time included every earlier edit.
	if m.Edited && !m.isRevised() {
		m.note.editedAt = max(uint32(c.workspaceState.Unnoted/1e9), undatedEdit+1)
	}
}

// pair settles entry i if m is up to date. Otherwise it keeps m for compareWithRecord.
func (c *comparison) pair(i int, m *storedMessage) {
	e := &c.target.entries[i]
	if e.presence == upToDate {
		return
	}
	if c.parts[i] == nil && c.isUpToDate(e, m) {
		e.setStored(upToDate, m)
		return
	}
	c.parts[i] = append(c.parts[i], m)
	c.markUnsettled(m)
}

func (c *comparison) isPaired(i int) bool {
	return c.target.entries[i].presence == upToDate || slices.ContainsFunc(c.parts[i], (*storedMessage).isFirstPart)
}

// pairByDate flushes the buffered messages. It pairs a single message with a single matching entry, and leaves other
// cases to pairUnresolved.
func (c *comparison) pairByDate() {
	if len(c.sameMillisecond) == 0 {
		return
	}
	first := c.sameMillisecond[0]
	date := first.date()
	entries := c.entriesAt(date)
	oneToOne := len(entries) == 1 && len(c.sameMillisecond) == 1 && len(c.target.exported.overriddenDates) == 0
	switch {
	case oneToOne && !c.isPaired(entries[0]) && c.authorMayMatch(&c.target.entries[entries[0]], first):
		c.pair(entries[0], first)
	case len(entries) > 0:
		c.unresolved[date] = append(c.unresolved[date], c.sameMillisecond...)
		for _, m := range c.sameMillisecond {
			c.markUnsettled(m)
		}
	}
	c.sameMillisecond = c.sameMillisecond[:0]
}

// entriesAt returns the indexes of the entries that the first import may have stored with this date.
func (c *comparison) entriesAt(date int64) (list []int) {
	entries := c.target.entries
	i, _ := slices.BinarySearchFunc(entries, date*1e6, compareTS)
	for ; i < len(entries) && entries[i].ts/1e6 == date; i++ {
		mayHaveStandIn := date < c.first/1e6 || entries[i].is(isMissing)
		isInRange := entries[i].ts <= c.last && (entries[i].ts >= c.first || mayHaveStandIn)
		if isInRange || c.converted != nil { // in a converted export, updates are paired by date too
			list = append(list, i)
		}
	}
	for _, ts := range c.target.exported.overriddenDates[date] {
		if i, found := slices.BinarySearchFunc(entries, ts, compareTS); found {
			list = append(list, i)
		}
	}
	return list
}

// authorMayMatch reports whether m could have been written by the entry's author.
func (c *comparison) authorMayMatch(e *entry, m *storedMessage) bool {
	if e.author == noAuthor || m.importedAsDeleted() { // the author is unknown on one side
		return true
	}
	who := c.people.all[e.author]
	author := m.author()
	// A label (an author name without an account) matches any author, because an app may have been renamed, or a huddle
	// reattributed to the user who started it.
	return author == who.uid || author == who.formerUID || c.labels[author]
}

// pairUnresolved pairs the messages that can't be identified by date. Those with a unique text are paired first, so
// that an entry paired by order can't claim one of them.
func (c *comparison) pairUnresolved() error {
	var entries []int
	for date := range c.unresolved {
		entries = append(entries, c.entriesAt(date)...)
	}
	slices.Sort(entries)
	entries = slices.Compact(entries)
	for _, onlyCertain := range []bool{true, false} {
		entries = slices.DeleteFunc(entries, c.isPaired)
		err := c.forEachRecord(entries, func(i int, record *archive.Message) error {
			want := c.convert(c.target, &c.target.entries[i], record)
			c.pairByText(i, &want, onlyCertain)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// pairByText pairs entry i with the first unresolved message that has its text, or else with the first one by its
// author. If onlyCertain is set, it pairs only when exactly one message has the text.
func (c *comparison) pairByText(i int, want *convertedMessage, onlyCertain bool) {
	e := &c.target.entries[i]
	messages := c.unresolved[want.Date]
	unpaired := slices.DeleteFunc(c.entriesAt(want.Date), c.isPaired)
	from, unique := c.findText(e, want, len(unpaired))
	if onlyCertain && !unique {
		return
	}
	foundText := from >= 0
	if !foundText {
		from = slices.IndexFunc(messages, func(m *storedMessage) bool { return c.authorMayMatch(e, m) })
		if from < 0 {
			return
		}
		if !want.isDeleted() && c.hasSurplusMessages(messages[from:], unpaired) {
			c.markAmbiguous(messages[from:], unpaired)
		}
	}
	if e.is(isMissing) && len(messages) > 1 {
		for _, m := range messages {
			m.guessed = true
		}
	}
	to := from + 1
	if messages[from].note.ts == 0 {
		to = from + c.numberParts(messages[from:], len(want.parts), foundText)
	}
	c.parts[i] = slices.Concat(c.parts[i], messages[from:to], c.laterParts[messages[from].partsKey()])
	c.unresolved[want.Date] = slices.Delete(messages, from, to)
}

// findText returns the index of the first unresolved message with the entry's date and text, or -1, and whether it is
// the only one.
func (c *comparison) findText(e *entry, want *convertedMessage, unpairedEntries int) (index int, unique bool) {
	messages := c.unresolved[want.Date]
	text := stripFileLines(want.parts[0].text)
	noneDeleted := len(messages) <= unpairedEntries
	anyRevised := slices.ContainsFunc(messages, (*storedMessage).isRevised)
	hasText := func(m *storedMessage) bool {
		// An edit can give one message the text of another, whereas only a deletion disturbs their order.
		orderIsSafer := noneDeleted && (anyRevised || c.isNewerEdit(e, m))
		textUnknown := m.isRevised() || (e.is(isMissing) && !m.Basis.Unsent)
		return c.authorMayMatch(e, m) && !textUnknown && !orderIsSafer && sameText(stripFileLines(m.Body), text)
	}
	index = slices.IndexFunc(messages, hasText)
	return index, index >= 0 && !slices.ContainsFunc(messages[index+1:], hasText)
}

// numberParts assigns part numbers to the messages that continue messages[0], and returns the total number of parts.
func (c *comparison) numberParts(messages []*storedMessage, wanted int, foundText bool) int {
	n := 1
	for ; n < len(messages) && messages[n].follows(messages[n-1]); n++ {
		mayHaveBeenLonger := !foundText && c.mayHaveNextPart(messages[n-1]) // before it was edited in Slack
		if n >= wanted && !mayHaveBeenLonger {
			break
		}
		messages[n].note.part = n
	}
	return n
}

// follows reports whether m immediately follows before and has the same author.
func (m *storedMessage) follows(before *storedMessage) bool {
	return m.Ordinal == before.Ordinal+1 && m.author() == before.author()
}

// mayHaveNextPart reports whether m is long enough to have been split from a following part.
func (c *comparison) mayHaveNextPart(m *storedMessage) bool { return len(m.Body) >= c.site.MaxBody/2 }

// hasSurplusMessages reports whether the author of messages[0] has more of these stored messages than entries, which
// means that one was deleted in Slack.
func (c *comparison) hasSurplusMessages(messages []*storedMessage, entries []int) bool {
	first := messages[0]
	inCluster := 1
	inExport := 0
	for i, m := range messages[1:] {
		before := messages[i]
		mayBePart := m.follows(before) && c.mayHaveNextPart(before)
		if !mayBePart && m.author() == first.author() {
			inCluster++
		}
	}
	for _, i := range entries {
		if c.authorMayMatch(&c.target.entries[i], first) {
			inExport++
		}
	}
	return inCluster > inExport
}

// markAmbiguous marks all messages by the author of messages[0] as ambiguous. If one was revised in Parley, any of that
// author's entries may hold its original text, which must not reappear. All of them therefore count as revised; see
// findWithheld.
func (c *comparison) markAmbiguous(messages []*storedMessage, entries []int) {
	first := messages[0]
	anyRevised := false
	for _, m := range messages {
		if m.author() == first.author() {
			m.ambiguous = true
			anyRevised = anyRevised || m.isRevised()
		}
	}
	if !anyRevised {
		return
	}
	for _, i := range entries {
		if e := &c.target.entries[i]; c.authorMayMatch(e, first) {
			c.target.stats.revised = append(c.target.stats.revised, e.ts)
		}
	}
}
