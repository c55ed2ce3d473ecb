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

// A comparison finds what a conversation in the cluster lacks of an export. A message in the export is a record, and
// the index has a small entry for each. A long record has become several messages in the cluster, called parts.
//
// The comparison reads the conversation back, and pairs each message with its entry (pair.go). Most messages agree
// with their entries, and are settled. Only the others are kept, compared with their records, and amended (amend.go).
// The next comparison of the same run reads those again, and what has come since.
//
// These files use the following terms. In the examples, a team has imported an export in March, has tried Parley while
// it went on using Slack, and now imports an export of April.
//
//   - A note is what an import stores beside a message: its ts, which is Slack's id for it, and what the export said
//     of it (notes.go). Most plain messages need none, and imports below level 8 wrote none. A message without a note
//     is found by its date, which is its ts cut to the millisecond.
//   - The baseline is the note's list of reactions and the pin. It shows on which side they have changed. Say April's
//     export has Ada's reaction, and the cluster lacks it. If the baseline has it, she has taken it back in Parley.
//     Otherwise it is new in Slack, and is added.
//   - The basis is the state of a message as it was read back (chat.ImportBasis). A step that amends the message, or
//     replies to it, carries the basis, because the cluster cannot read rows while it applies a step.
//   - A message is revised if somebody has edited or deleted it in Parley. That wins over an edit in Slack. The
//     importer cannot read the new text.
//   - A stand-in is a deleted message that takes the place of a thread's root. If March's export has a reply to a
//     message of February, but not that message, the reply gets a stand-in. So does a reply whose root is erased.
//
// The last two terms concern messages without notes that share a millisecond. Say a bot has posted "a" and "b" in one.
//
//   - They are spare if their author has more messages there than records, and no text tells which is which. If April's
//     export has only "c", Slack has deleted one and edited the other. Amending could overwrite the wrong one, so both
//     stay, and the report counts an outdated message.
//   - They are guessed if the export only names one of them. If April's export begins after both, and has a reply to
//     one, the reply goes to the first that fits. The report says that its root is a guess.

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
	note           messageNote // decoded from Note, or else made by inferNote
	guessed, spare bool        // see the terms above. Only pairByText sets them
	earlier        earlierChanges
}

func (m *stored) date() int64       { return m.Basis.Message.Date }
func (m *stored) author() chat.UID  { return m.Basis.Message.Author }
func (m *stored) hasNote() bool     { return m.Note != "" }
func (m *stored) hasBaseline() bool { return m.note.flags&noteNoBaseline == 0 }
func (m *stored) isLate() bool      { return m.note.flags&noteLate != 0 }
func (m *stored) isStandIn() bool   { return m.note.flags&noteStandIn != 0 }
func (m *stored) isFirstPart() bool { return m.note.part == 0 }
func (m *stored) isRevised() bool   { return m.Basis.Revised }

// cameDeleted reports whether the message was imported without a text: as a stand-in, or because Slack had deleted it.
func (m *stored) cameDeleted() bool { return m.Basis.Unsent && !m.isRevised() }

// awaitsFirstNote reports whether the message was imported below level 8, and no import has amended it since.
func (m *stored) awaitsFirstNote() bool { return !m.hasNote() && !m.hasBaseline() }

// comparison holds the messages of one target that are read back and not settled.
type comparison struct {
	*builder
	t           *target
	first, last int64 // the span of the first import

	parts   map[int][]*stored   // the paired messages, by entry
	sameAge []*stored           // the last ones without notes, which have one date
	unsure  map[int64][]*stored // such lists that only texts can tell apart, by date
}

// compare sets the presence of a target's entries, counts them, and amends those that differ.
func (b *builder) compare(t *target) error {
	c := comparison{builder: b, t: t, parts: map[int][]*stored{}, unsure: map[int64][]*stored{}}
	c.first, c.last = spanOf(t.earlier.Mark)
	ordinals := c.begin()
	if err := b.readBack(t, ordinals, c.take); err != nil {
		return err
	}
	c.pairByDate() // the last millisecond still waits
	t.compared.through = t.now.Total
	t.messages = t.now.Total
	if err := c.pairUnsure(); err != nil {
		return err
	}
	if err := c.withRecords(slices.Sorted(maps.Keys(c.parts)), c.examine); err != nil {
		return err
	}
	for i := range t.entries {
		switch e := &t.entries[i]; {
		case e.presence == absent && c.isGone(e):
			e.presence = erased
		case e.presence == settled:
			t.tally.messages++
		}
	}
	progress.From(b.ctx).Add(1)
	return nil
}

// begin forgets what is not settled, and lists what is to be read.
func (c *comparison) begin() (ordinals []uint64) {
	t := c.t
	t.tally = tally{}
	anew := t.compared == nil || t.compared.expired != t.now.Expired // retention may have erased settled messages
	if anew {
		t.compared = &compared{through: t.now.Expired, expired: t.now.Expired, expiredMs: max(c.last/1e6, t.now.Newest)}
	}
	for i := range t.entries {
		if e := &t.entries[i]; anew || e.presence != settled {
			e.presence = absent
			e.seq = 0
		}
	}
	ordinals = t.compared.again
	t.compared.again = nil
	slices.Sort(ordinals)
	for n := t.compared.through + 1; n <= t.now.Total; n++ {
		ordinals = append(ordinals, n)
	}
	return ordinals
}

// readAgain makes the next comparison read a message, because it is not settled.
func (c *comparison) readAgain(m *stored) {
	c.t.compared.again = append(c.t.compared.again, m.Ordinal)
}

// isGone reports whether an entry that the cluster lacks must not be imported.
func (c *comparison) isGone(e *entry) bool {
	expired := (c.t.now.Expired > 0 || c.t.restored.Trimmed) && e.ts/1e6 <= c.t.compared.expiredMs
	onlyAnEdit := e.is(hasEditRecord) && !e.is(opensThread) // Slack keeps the edits of deleted messages too
	return expired || onlyAnEdit || c.t.withheld[e.ts]
}

// found records that m is the entry's message.
func (e *entry) found(as presence, m *stored) {
	e.presence = as
	e.seq = uint32(m.Ordinal)
	if m.cameDeleted() {
		e.flags |= hasStandIn
	}
}

// agrees reports whether the index alone shows that the message is up to date, so that its record need not be read.
func (c *comparison) agrees(e *entry, m *stored) bool {
	if m.note.parts != 1 || m.isRevised() || c.isNewerEdit(e, m) {
		return false
	}
	if e.is(isMissing | isTombstone) { // the export has no content to compare
		return !c.needsBaseline(e, m)
	}
	otherText := m.Basis.Unsent || (e.sum != 0 && e.sum != sumOf(m.Body))
	if otherText || e.is(needsRecord) || c.mayBeCut(m) {
		return false
	}
	if !m.hasBaseline() { // it can do without one while neither side has reactions, a pin or replies
		return e.attached == 0 && m.Basis.Activity == "" && !e.is(opensThread)
	}
	return c.older || e.attached == m.note.attached // an older export changes no reactions
}

// isNewerEdit reports whether the export has a later edit than the cluster.
func (c *comparison) isNewerEdit(e *entry, m *stored) bool {
	if e.edited == undatedEdit && m.note.edited != 0 {
		// Parley's exports do not date their edits. If the cluster's edit has no date either, the export's age decides.
		bothUndated := m.note.edited == undatedEdit || !m.hasNote()
		return bothUndated && !c.older
	}
	return e.edited > m.note.edited
}

// mayBeCut reports whether an import without notes was interrupted behind this message, which may have more parts.
func (c *comparison) mayBeCut(m *stored) bool {
	return !m.hasNote() && !c.t.earlier.Done && m.Ordinal == c.t.note.Unnoted
}

// readBack calls each for the messages with some ordinals. It asks for the next two pages meanwhile, because each page
// waits for the leader, and keeps only one core of the server busy. A third would take the last of the store's readers
// from people.
func (r *run) readBack(t *target, ordinals []uint64, each func(*chat.ImportedMessage)) error {
	const (
		pageBytes = 32 << 20
		ahead     = 2
	)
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
