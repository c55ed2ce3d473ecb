package slackimport

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
	"parley/realnet/progress"
)

// A comparison reads a conversation back from the cluster, a page at a time, and finds each message's entry: by its note, or else by
// its date. Most agree with what the index knows of them, and are settled. Only the others are kept, and compared with their records
// (amend.go). The next comparison of the same run reads those again, and what has come since.

// presence says what the cluster has of an entry.
type presence uint8

const (
	absent  presence = iota
	present          // it is there, or on its way
	settled          // it is there as the export has it
	erased           // it was erased in Parley, and must not come back
)

// compared is what one comparison of a target leaves for the next.
type compared struct {
	through, expired uint64   // as Total and Expired were
	again            []uint64 // the ordinals that are not settled
	expiredMs        int64    // retention has erased what is absent up to this date
}

// stored is a message that was read back.
type stored struct {
	chat.ImportedMessage
	note    messageNote
	guessed bool // another message of its millisecond may be the root that the export only names
	spare   bool // it may be a message that Slack has deleted, and another of its millisecond the one that the export means
}

type comparison struct {
	*builder
	t           *target
	first, last int64 // the span of the first import

	parts   map[int][]*stored   // by entry
	sameAge []*stored           // the last ones without notes, which have one date
	unsure  map[int64][]*stored // such lists that only texts can tell apart, by date
}

// readBack calls each for the messages with some ordinals. It asks for the next two pages meanwhile, because each page waits for the
// leader, and keeps only one core of the server busy. A third would take the last of the store's readers from people.
func (r *run) readBack(t *target, ordinals []uint64, each func(*chat.ImportedMessage)) error {
	const pageBytes, ahead = 32 << 20, 2
	type page struct {
		errgroup.Group
		list []chat.ImportedMessage
	}
	if r.storeMayLag && len(ordinals) > 0 {
		if err := r.awaitStore(); err != nil {
			return err
		}
	}
	chunks := slices.Collect(slices.Chunk(ordinals, min(max(pageBytes/r.site.MaxBody, 1), 2048)))
	pages := make([]page, len(chunks))
	ctx, cancel := context.WithCancel(r.ctx)
	defer func() {
		cancel()
		for i := range pages {
			_ = pages[i].Wait() // the first error is returned below
		}
	}()
	ask := func(i int) {
		if i < len(pages) {
			pages[i].Go(func() (err error) {
				ctx, stop := context.WithTimeout(ctx, callTime)
				defer stop()
				pages[i].list, err = r.to.Read(ctx, t.id, chunks[i])
				return err
			})
		}
	}
	for i := range ahead {
		ask(i)
	}
	for i := range pages {
		if err := pages[i].Wait(); err != nil {
			return fmt.Errorf("read %s back: %w", t.shownName(), err)
		}
		ask(i + ahead)
		for j := range pages[i].list {
			each(&pages[i].list[j])
		}
		pages[i].list = nil
	}
	return nil
}

// compare sets the presence of a target's entries, counts them, and amends those that differ.
func (b *builder) compare(t *target) error {
	c := comparison{builder: b, t: t, parts: map[int][]*stored{}, unsure: map[int64][]*stored{}}
	c.first, c.last = spanOf(t.earlier.Mark)
	ordinals := c.begin()
	if err := b.readBack(t, ordinals, c.take); err != nil {
		return err
	}
	c.endSameAge()
	t.compared.through, t.messages = t.now.Total, t.now.Total
	if err := c.matchByText(); err != nil {
		return err
	}
	if err := c.withRecords(slices.Sorted(maps.Keys(c.parts)), c.examine); err != nil {
		return err
	}
	for i := range t.entries {
		if e := &t.entries[i]; e.presence == absent && c.isGone(e) {
			e.presence = erased
		} else if e.presence == settled {
			t.tally.messages++
		}
	}
	progress.From(b.ctx).Add(1)
	return nil
}

// begin forgets what is not settled, and lists what is to be read.
func (c *comparison) begin() (ordinals []uint64) {
	t := c.t
	anew := t.compared == nil || t.compared.expired != t.now.Expired
	t.tally = (tally{})
	if anew {
		t.compared = &compared{through: t.now.Expired, expired: t.now.Expired, expiredMs: max(c.last/1e6, t.now.Newest)}
	}
	for i := range t.entries {
		if e := &t.entries[i]; anew || e.presence != settled {
			e.presence, e.seq = absent, 0
		}
	}
	ordinals, t.compared.again = t.compared.again, nil
	slices.Sort(ordinals)
	for n := t.compared.through + 1; n <= t.now.Total; n++ {
		ordinals = append(ordinals, n)
	}
	return ordinals
}

// isGone says that an entry which the cluster lacks must not be imported.
func (c *comparison) isGone(e *entry) bool {
	return c.t.now.Expired > 0 && e.ts/1e6 <= c.t.compared.expiredMs || c.t.withheld[e.ts] || e.is(hasEditRecord) && !e.is(opensThread)
}

// take pairs a message with its entry by its note. One without a note waits in sameAge until all of its millisecond are read.
func (c *comparison) take(read *chat.ImportedMessage) {
	t, m, date := c.t, &stored{ImportedMessage: *read, note: decodeNote(read.Note)}, read.Basis.Message.Date
	if m.Ordinal == t.now.Expired+1 && m.note.flags&noteLate == 0 {
		t.compared.expiredMs = date
	}
	if len(c.sameAge) > 0 && (c.sameAge[0].Basis.Message.Date != date || m.note.flags&noteLate != 0) { // a late root must find its stand-in
		c.endSameAge()
	}
	if m.note.ts == 0 {
		c.sameAge = append(c.sameAge, c.guessNote(m))
	} else if i, found := slices.BinarySearchFunc(t.entries, m.note.ts, compareTS); found {
		c.assign(i, m)
	}
}

// guessNote fills in what can be known of a message without a note. Its export had all edits from before its last message.
func (c *comparison) guessNote(m *stored) *stored {
	m.note.parts = 1
	if m.Ordinal <= c.t.note.Unnoted {
		m.note.flags = noteNoBasis
	}
	if m.Basis.Unsent && !m.Basis.Revised && m.Basis.Message.Date < c.first/1e6 {
		m.note.flags |= noteStandIn
	}
	if m.Edited && !m.Basis.Revised {
		m.note.edited = max(uint32(c.workspace.Unnoted/1e9), undatedEdit+1)
	}
	return m
}

// entriesAt returns the indexes of the entries to which the first import may have given this date.
func (c *comparison) entriesAt(date int64) (list []int) {
	entries := c.t.entries
	i, _ := slices.BinarySearchFunc(entries, date*1e6, compareTS)
	for ; i < len(entries) && entries[i].ts/1e6 == date && entries[i].ts <= c.last; i++ {
		if entries[i].ts >= c.first || date < c.first/1e6 || entries[i].is(isMissing) {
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

// endSameAge pairs the waiting message with its entry if only one fits. Otherwise it leaves the messages to matchByText.
func (c *comparison) endSameAge() {
	if len(c.sameAge) == 0 {
		return
	}
	m := c.sameAge[0]
	switch date, list := m.Basis.Message.Date, c.entriesAt(m.Basis.Message.Date); {
	case len(list) == 1 && len(c.sameAge) == 1 && len(c.t.from.redated) == 0 && !c.isPaired(list[0]) && c.mayBeBy(&c.t.entries[list[0]], m):
		c.assign(list[0], m)
	case len(list) > 0:
		c.unsure[date] = append(c.unsure[date], c.sameAge...)
		for _, m := range c.sameAge {
			c.t.compared.again = append(c.t.compared.again, m.Ordinal)
		}
	}
	c.sameAge = c.sameAge[:0]
}

func (c *comparison) mayBeBy(e *entry, m *stored) bool {
	if e.author == nobody || m.Basis.Unsent && !m.Basis.Revised {
		return true
	}
	who, author := c.people.all[e.author], m.Basis.Message.Author
	return author == who.uid || author == who.former || c.labels[author] // an app may have got another name, and a huddle its starter
}

func (c *comparison) assign(i int, m *stored) {
	switch e := &c.t.entries[i]; {
	case e.presence == settled:
	case c.parts[i] == nil && c.agrees(e, m):
		e.found(settled, m)
	default:
		c.parts[i], c.t.compared.again = append(c.parts[i], m), append(c.t.compared.again, m.Ordinal)
	}
}

func (e *entry) found(as presence, m *stored) {
	e.presence, e.seq = as, uint32(m.Ordinal)
	if m.Basis.Unsent && !m.Basis.Revised {
		e.flags |= hasStandIn
	}
}

// agrees reports whether the index alone shows that the message is up to date, so that its record need not be read.
func (c *comparison) agrees(e *entry, m *stored) bool {
	n := &m.note
	switch {
	case n.parts != 1 || m.Basis.Revised:
		return false
	case e.is(isMissing | isTombstone):
		return !c.isNewerEdit(e, m) && !c.needsBasis(e, m)
	case e.is(needsRecord), m.Basis.Unsent, c.isNewerEdit(e, m), e.sum != 0 && e.sum != sumOf(m.Body), c.mayBeCut(m):
		return false
	case n.flags&noteNoBasis != 0:
		return e.attached == 0 && m.Basis.Activity == "" && !e.is(opensThread)
	}
	return c.older || e.attached == n.attached
}

// mayBeCut says that an import without notes was interrupted behind this message, which may have more parts.
func (c *comparison) mayBeCut(m *stored) bool {
	return m.Note == "" && !c.t.earlier.Done && m.Ordinal == c.t.note.Unnoted
}

// withRecords visits some entries, in rising order.
func (c *comparison) withRecords(entries []int, visit func(int, *slackarchive.Message) error) error {
	order := make([]ref, len(entries))
	for n, i := range entries {
		order[n].entry = int32(i)
	}
	return c.reread([]*target{c.t}, order, windowBytes, func(_ *target, _ *entry, m *slackarchive.Message) error {
		i := entries[0]
		entries = entries[1:]
		return cmp.Or(visit(i, m), c.ctx.Err())
	})
}

// matchByText pairs the entries and messages of one millisecond: first those that their text tells apart, then the others in their order.
func (c *comparison) matchByText() error {
	var entries []int
	for date := range c.unsure {
		entries = append(entries, c.entriesAt(date)...)
	}
	slices.Sort(entries)
	for _, onlyCertain := range []bool{true, false} {
		entries = slices.DeleteFunc(slices.Compact(entries), c.isPaired)
		err := c.withRecords(entries, func(i int, record *slackarchive.Message) error {
			c.takeUnsure(i, c.convert(c.t, &c.t.entries[i], record), onlyCertain)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) isPaired(i int) bool {
	return c.t.entries[i].presence == settled || slices.ContainsFunc(c.parts[i], func(m *stored) bool { return m.note.part == 0 })
}

func (c *comparison) takeUnsure(i int, want converted, onlyCertain bool) {
	e, list := &c.t.entries[i], c.unsure[want.Date]
	unpaired := slices.DeleteFunc(c.entriesAt(want.Date), c.isPaired)
	revised := slices.ContainsFunc(list, func(m *stored) bool { return m.Basis.Revised })
	sameText := func(m *stored) bool {
		byOrder := len(list) <= len(unpaired) && (revised || c.isNewerEdit(e, m)) // none is deleted, and after an edit texts can mislead
		unknown := m.Basis.Revised || e.is(isMissing) && !m.Basis.Unsent
		return c.mayBeBy(e, m) && !unknown && !byOrder && sameText(textIn(m.Body), textIn(want.parts[0].text))
	}
	from := slices.IndexFunc(list, sameText)
	if onlyCertain && (from < 0 || slices.ContainsFunc(list[from+1:], sameText)) {
		return
	}
	exact := from >= 0
	if !exact {
		from = slices.IndexFunc(list, func(m *stored) bool { return c.mayBeBy(e, m) })
	}
	if from < 0 {
		return
	}
	if !exact && !want.isDeleted() && c.outnumber(list[from:], unpaired) {
		c.markSpare(list[from:], unpaired)
	}
	to := from + 1
	for ; to < len(list) && list[to].follows(list[to-1]); to++ {
		if to-from >= len(want.parts) && (exact || !c.mayGoOn(list[to-1])) { // an edit may have made it shorter
			break
		}
		list[to].note.part = to - from
	}
	if e.is(isMissing) && len(list) > 1 {
		for _, m := range list {
			m.guessed = true
		}
	}
	c.parts[i] = append(c.parts[i], list[from:to]...)
	c.unsure[want.Date] = slices.Delete(list, from, to)
}

// follows says that m comes right after a message of the same author.
func (m *stored) follows(before *stored) bool {
	return m.Ordinal == before.Ordinal+1 && m.Basis.Message.Author == before.Basis.Message.Author
}

// mayGoOn says that m is long enough to have a further part.
func (c *comparison) mayGoOn(m *stored) bool { return len(m.Body) >= c.site.MaxBody/2 }

// outnumber says that the first message's author has more of these messages than of these entries. What may be a further part does not count.
func (c *comparison) outnumber(messages []*stored, entries []int) bool {
	more := 1
	for i, m := range messages[1:] {
		isPart := m.follows(messages[i]) && c.mayGoOn(messages[i])
		if !isPart && m.Basis.Message.Author == messages[0].Basis.Message.Author {
			more++
		}
	}
	for _, i := range entries {
		if c.mayBeBy(&c.t.entries[i], messages[0]) {
			more--
		}
	}
	return more > 0
}

// markSpare marks all messages by the first one's author. If one was changed here, any of that author's entries may have its earlier text.
func (c *comparison) markSpare(messages []*stored, entries []int) {
	revised := false
	for _, m := range messages {
		if m.Basis.Message.Author == messages[0].Basis.Message.Author {
			m.spare, revised = true, revised || m.Basis.Revised
		}
	}
	for _, i := range entries {
		if e := &c.t.entries[i]; revised && c.mayBeBy(e, messages[0]) {
			c.t.tally.revised = append(c.t.tally.revised, e.ts)
		}
	}
}

// withhold keeps out of a target what people have erased or edited in the conversations that it replaces.
func (b *builder) withhold(t *target) error {
	for _, old := range t.replaces {
		if t.withheld == nil {
			t.withheld = map[int64]bool{}
		}
		if err := b.compare(old); err != nil {
			return err
		}
		for _, e := range old.entries {
			if e.presence == erased {
				t.withheld[e.ts] = true
			}
		}
		for _, ts := range old.tally.revised {
			t.withheld[ts] = true
		}
	}
	return nil
}

// readRoots reads the roots of the replies that are absent. One that retention has erased gets a stand-in.
func (b *builder) readRoots(t *target) error {
	var ordinals []uint64
	for i := range t.entries {
		if e := &t.entries[i]; e.presence == absent && e.thread != 0 {
			if root := t.entryAt(e.thread); root.seq != 0 {
				ordinals = append(ordinals, uint64(root.seq))
			} else if root.presence == erased {
				root.flags |= needsStandIn
			}
		}
	}
	slices.Sort(ordinals)
	t.roots = map[uint64]chat.ImportBasis{}
	return b.readBack(t, slices.Compact(ordinals), func(m *chat.ImportedMessage) { t.roots[m.Ordinal] = m.Basis })
}
