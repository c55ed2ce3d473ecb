package slackimport

import (
	"slices"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
)

// A comparison pairs each stored message with its entry in the first way that works: by the ts in its note, by its
// date, by its text, or by its order within its millisecond. compare.go explains the terms.

// take pairs a message with its entry by its note. One without a note waits until all of its millisecond are read.
func (c *comparison) take(read *chat.ImportedMessage) {
	t := c.t
	m := newStored(read)
	isOldestKept := m.Ordinal == t.now.Expired+1 && !m.isLate()
	if isOldestKept {
		t.compared.expiredMs = m.date()
	}
	// A late message ends the wait too. It may be a root, whose stand-in must be paired before it.
	endsWait := len(c.sameAge) > 0 && (c.sameAge[0].date() != m.date() || m.isLate())
	if endsWait {
		c.pairByDate()
	}
	if m.note.ts == 0 {
		c.inferNote(m)
		c.sameAge = append(c.sameAge, m)
	} else if i, found := slices.BinarySearchFunc(t.entries, m.note.ts, compareTS); found {
		c.pair(i, m)
	}
}

// inferNote fills in what can be known of a message without a note.
func (c *comparison) inferNote(m *stored) {
	m.note.parts = 1
	if m.Ordinal <= c.t.note.Unnoted {
		m.note.flags = noteNoBaseline
	}
	if m.cameDeleted() && m.date() < c.first/1e6 { // it is older than its export's first record
		m.note.flags |= noteStandIn
	}
	if m.Edited && !m.isRevised() { // its export had all edits from before its last message
		m.note.edited = max(uint32(c.workspace.Unnoted/1e9), undatedEdit+1)
	}
}

// pair settles entry i if its message agrees with it. Otherwise it keeps the message for examine.
func (c *comparison) pair(i int, m *stored) {
	e := &c.t.entries[i]
	if e.presence == settled {
		return
	}
	if c.parts[i] == nil && c.agrees(e, m) {
		e.found(settled, m)
		return
	}
	c.parts[i] = append(c.parts[i], m)
	c.readAgain(m)
}

func (c *comparison) isPaired(i int) bool {
	return c.t.entries[i].presence == settled || slices.ContainsFunc(c.parts[i], (*stored).isFirstPart)
}

// pairByDate pairs the waiting message with its entry if only one fits. Otherwise it leaves the messages to pairUnsure.
func (c *comparison) pairByDate() {
	if len(c.sameAge) == 0 {
		return
	}
	first := c.sameAge[0]
	date := first.date()
	entries := c.entriesAt(date)
	oneToOne := len(entries) == 1 && len(c.sameAge) == 1 && len(c.t.from.redated) == 0
	switch {
	case oneToOne && !c.isPaired(entries[0]) && c.mayBeBy(&c.t.entries[entries[0]], first):
		c.pair(entries[0], first)
	case len(entries) > 0:
		c.unsure[date] = append(c.unsure[date], c.sameAge...)
		for _, m := range c.sameAge {
			c.readAgain(m)
		}
	}
	c.sameAge = c.sameAge[:0]
}

// entriesAt returns the indexes of the entries to which the first import may have given this date.
func (c *comparison) entriesAt(date int64) (list []int) {
	entries := c.t.entries
	i, _ := slices.BinarySearchFunc(entries, date*1e6, compareTS)
	for ; i < len(entries) && entries[i].ts/1e6 == date && entries[i].ts <= c.last; i++ {
		mayHaveStandIn := date < c.first/1e6 || entries[i].is(isMissing)
		if entries[i].ts >= c.first || mayHaveStandIn {
			list = append(list, i)
		}
	}
	for _, ts := range c.t.from.redated[date] {
		if i, found := slices.BinarySearchFunc(entries, ts, compareTS); found {
			list = append(list, i)
		}
	}
	return list
}

// mayBeBy reports whether the entry's author may have written the message.
func (c *comparison) mayBeBy(e *entry, m *stored) bool {
	if e.author == nobody || m.cameDeleted() { // one side does not know the author
		return true
	}
	who := c.people.all[e.author]
	author := m.author()
	// A label fits everybody, because an app may have got another name, and a huddle its starter.
	return author == who.uid || author == who.former || c.labels[author]
}

// pairUnsure pairs the messages that their dates do not tell apart. Those with a unique text go first, so that an
// entry that is paired by order cannot take one of them.
func (c *comparison) pairUnsure() error {
	var entries []int
	for date := range c.unsure {
		entries = append(entries, c.entriesAt(date)...)
	}
	slices.Sort(entries)
	entries = slices.Compact(entries)
	for _, onlyCertain := range []bool{true, false} {
		entries = slices.DeleteFunc(entries, c.isPaired)
		err := c.withRecords(entries, func(i int, record *slackarchive.Message) error {
			want := c.convert(c.t, &c.t.entries[i], record)
			c.pairByText(i, &want, onlyCertain)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// pairByText gives entry i the first unsure message with its text, or else the first by its author.
// With onlyCertain, exactly one message must have the text.
func (c *comparison) pairByText(i int, want *converted, onlyCertain bool) {
	e := &c.t.entries[i]
	messages := c.unsure[want.Date]
	unpaired := slices.DeleteFunc(c.entriesAt(want.Date), c.isPaired)
	from, unique := c.findText(e, want, len(unpaired))
	if onlyCertain && !unique {
		return
	}
	foundText := from >= 0
	if !foundText {
		from = slices.IndexFunc(messages, func(m *stored) bool { return c.mayBeBy(e, m) })
		if from < 0 {
			return
		}
		if !want.isDeleted() && c.outnumber(messages[from:], unpaired) {
			c.markSpare(messages[from:], unpaired)
		}
	}
	if e.is(isMissing) && len(messages) > 1 {
		for _, m := range messages {
			m.guessed = true
		}
	}
	to := from + c.numberParts(messages[from:], len(want.parts), foundText)
	c.parts[i] = append(c.parts[i], messages[from:to]...)
	c.unsure[want.Date] = slices.Delete(messages, from, to)
}

// findText returns the index of the first unsure message of the entry's date that has its text, or -1.
func (c *comparison) findText(e *entry, want *converted, unpairedEntries int) (index int, unique bool) {
	messages := c.unsure[want.Date]
	text := textIn(want.parts[0].text)
	noneDeleted := len(messages) <= unpairedEntries
	anyRevised := slices.ContainsFunc(messages, (*stored).isRevised)
	hasText := func(m *stored) bool {
		// An edit may have given one message the text of another, but only a deletion disturbs their order.
		orderIsSafer := noneDeleted && (anyRevised || c.isNewerEdit(e, m))
		textUnknown := m.isRevised() || (e.is(isMissing) && !m.Basis.Unsent)
		return c.mayBeBy(e, m) && !textUnknown && !orderIsSafer && sameText(textIn(m.Body), text)
	}
	index = slices.IndexFunc(messages, hasText)
	return index, index >= 0 && !slices.ContainsFunc(messages[index+1:], hasText)
}

// numberParts numbers the messages that continue the first one, and returns how many parts that makes.
func (c *comparison) numberParts(messages []*stored, wanted int, foundText bool) int {
	n := 1
	for ; n < len(messages) && messages[n].follows(messages[n-1]); n++ {
		mayHaveBeenLonger := !foundText && c.mayGoOn(messages[n-1]) // before an edit in Slack
		if n >= wanted && !mayHaveBeenLonger {
			break
		}
		messages[n].note.part = n
	}
	return n
}

// follows reports whether m comes right after a message of the same author.
func (m *stored) follows(before *stored) bool {
	return m.Ordinal == before.Ordinal+1 && m.author() == before.author()
}

// mayGoOn reports whether m is long enough to have a further part.
func (c *comparison) mayGoOn(m *stored) bool { return len(m.Body) >= c.site.MaxBody/2 }

// outnumber reports whether the first message's author has more of these messages than of these entries.
// Then Slack has deleted one of them.
func (c *comparison) outnumber(messages []*stored, entries []int) bool {
	first := messages[0]
	inCluster := 1
	inExport := 0
	for i, m := range messages[1:] {
		before := messages[i]
		mayBePart := m.follows(before) && c.mayGoOn(before)
		if !mayBePart && m.author() == first.author() {
			inCluster++
		}
	}
	for _, i := range entries {
		if c.mayBeBy(&c.t.entries[i], first) {
			inExport++
		}
	}
	return inCluster > inExport
}

// markSpare marks all messages by the first one's author. If one is revised, any of that author's entries may have
// its earlier text, which must not come back. So all of them count as revised: see withhold.
func (c *comparison) markSpare(messages []*stored, entries []int) {
	first := messages[0]
	anyRevised := false
	for _, m := range messages {
		if m.author() == first.author() {
			m.spare = true
			anyRevised = anyRevised || m.isRevised()
		}
	}
	if !anyRevised {
		return
	}
	for _, i := range entries {
		if e := &c.t.entries[i]; c.mayBeBy(e, first) {
			c.t.tally.revised = append(c.t.tally.revised, e.ts)
		}
	}
}
