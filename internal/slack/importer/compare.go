package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/realnet/progress"
)

// This file compares a conversation in the cluster with the export, to find what the cluster is missing. A message in
// the export is a "record", and the in-memory index has a small "entry" for each one. A long record is stored as
// several messages, called "parts".
//
// The comparison reads the conversation back and pairs each stored message with its entry (pair.go). Most messages
// match their entries and are "settled". Only the others are kept in memory, compared with their full records and
// amended (amend.go). A later comparison in the same run reads only the unsettled messages and any new ones.
//
// The package also uses the following terms. In the examples, a team imported an export in March, tried Parley while
// still using Slack, and now imports an export from April.
//
//   - A "note" is metadata that an import stores with a message: its ts (Slack's message ID) and its state in the
//     export (notes.go). Most plain messages need no note, and imports below feature level 8 wrote none. A message
//     without a note is identified by its date, which is its ts truncated to milliseconds.
//   - The "baseline" is the set of reactions and the pin recorded in the note, and shows which side changed them.
//     Suppose that April's export has a reaction from Ada but the cluster doesn't. If it is in the baseline, she
//     removed it in Parley. Otherwise it is new in Slack and is added.
//   - The "basis" is a message's state when it was read back (chat.ImportBasis). An import step that amends or replies
//     to the message carries the basis, because the cluster can't read stored rows while it applies a step.
//   - A message is "revised" if a user edited or deleted it in Parley. This takes precedence over an edit in Slack. The
//     importer can't read the new text.
//   - A "stand-in" is a deleted placeholder for a thread's root. If March's export has a reply to a February message
//     but not that message, the reply is attached to a stand-in. So is a reply whose root was erased.
//
// The last two terms apply to messages without notes that share a millisecond. Suppose that a bot posted "a" and "b" in
// the same millisecond.
//
//   - The messages are "ambiguous" if their author has more stored messages than records in that millisecond, and the
//     texts don't identify them. If April's export has only "c", one was deleted in Slack and the other edited. An
//     amendment could overwrite the wrong one, so both are left alone and the report counts an outdated message.
//   - They are "guessed" if the export refers to one of them without containing it. If April's export starts after both
//     and has a reply to one, the reply is attached to the first candidate, and the report says that its root is a
//     guess.

// entryState is the state of an entry in the cluster.
type entryState uint8

const (
	absent   entryState = iota
	present             // stored, or queued to be sent
	upToDate            // stored and identical to the export (settled)
	erased              // erased in Parley; must not be imported again
)

// compareProgress is the state that one comparison of a target passes to the next.
type compareProgress struct {
	through, expired uint64   // Total and Expired at the last comparison
	unsettled        []uint64 // ordinals to read again
	expiredMs        int64    // absent entries up to this date were erased by retention
}

// storedMessage is an imported message read back from the cluster.
type storedMessage struct {
	chat.ImportedMessage
	note               messageNote // decoded from Note, or inferred by inferNote
	guessed, ambiguous bool        // defined at the top of this file; set only by pairByText
	preRestoreChanges  restoredChanges
}

func (m *storedMessage) date() int64       { return m.Basis.Message.Date }
func (m *storedMessage) author() chat.UID  { return m.Basis.Message.Author }
func (m *storedMessage) hasNote() bool     { return m.Note != "" }
func (m *storedMessage) hasBaseline() bool { return m.note.flags&noteNoBaseline == 0 }
func (m *storedMessage) isLate() bool      { return m.note.flags&noteLate != 0 }
func (m *storedMessage) isStandIn() bool   { return m.note.flags&noteStandIn != 0 }
func (m *storedMessage) isFirstPart() bool { return m.note.part == 0 }
func (m *storedMessage) isRevised() bool   { return m.Basis.Revised }

// importedAsDeleted reports whether the message was imported without text, either as a stand-in or because it was
// deleted in Slack.
func (m *storedMessage) importedAsDeleted() bool { return m.Basis.Unsent && !m.isRevised() }

// awaitsFirstNote reports whether the message was imported below feature level 8 and hasn't been amended since.
func (m *storedMessage) awaitsFirstNote() bool { return !m.hasNote() && !m.hasBaseline() }

// comparison is the state of comparing one target. It holds the stored messages that aren't settled.
type comparison struct {
	*batchBuilder
	target      *target
	first, last int64 // ts range of the first import

	parts           map[int][]*storedMessage      // paired messages, by entry index
	sameMillisecond []*storedMessage              // the current run of messages without notes that share a date
	unresolved      map[int64][]*storedMessage    // runs that must be paired by text, by date
	laterParts      map[partsKey][]*storedMessage // see pairWithoutID
}

// compare sets the presence of each of a target's entries, counts them and amends the messages that differ.
func (b *batchBuilder) compare(t *target) error {
	c := comparison{batchBuilder: b, target: t, parts: map[int][]*storedMessage{}, unresolved: map[int64][]*storedMessage{}}
	c.laterParts = map[partsKey][]*storedMessage{}
	c.first, c.last = decodeMark(t.imported.Mark)
	ordinals := c.resetUnsettled()
	if err := b.readBack(t, ordinals, c.addStored); err != nil {
		return err
	}
	c.pairByDate() // flush the last millisecond
	t.lastComparison.through = t.current.Total
	t.lastOrdinal = t.current.Total
	if err := c.pairUnresolved(); err != nil {
		return err
	}
	if err := c.forEachRecord(slices.Sorted(maps.Keys(c.parts)), c.compareWithRecord); err != nil {
		return err
	}
	for i := range t.entries {
		switch e := &t.entries[i]; {
		case e.presence == absent && c.mustStayAbsent(e):
			e.presence = erased
		case e.presence == upToDate:
			t.stats.messages++
		}
	}
	progress.From(b.ctx).Add(1)
	return nil
}

// resetUnsettled resets the entries that aren't settled and returns the ordinals of the messages to read back.
func (c *comparison) resetUnsettled() (ordinals []uint64) {
	t := c.target
	t.stats = targetStats{}
	// Start over if retention has run, because it may have erased settled messages.
	anew := t.lastComparison == nil || t.lastComparison.expired != t.current.Expired
	if anew {
		t.lastComparison = &compareProgress{through: t.current.Expired, expired: t.current.Expired,
			expiredMs: max(c.last/1e6, t.current.Newest)}
	}
	for i := range t.entries {
		if e := &t.entries[i]; anew || e.presence != upToDate {
			e.presence = absent
			e.seq = 0
		}
	}
	ordinals = t.lastComparison.unsettled
	t.lastComparison.unsettled = nil
	slices.Sort(ordinals)
	for n := t.lastComparison.through + 1; n <= t.current.Total; n++ {
		ordinals = append(ordinals, n)
	}
	return ordinals
}

// markUnsettled makes the next comparison read m again.
func (c *comparison) markUnsettled(m *storedMessage) {
	c.target.lastComparison.unsettled = append(c.target.lastComparison.unsettled, m.Ordinal)
}

// mustStayAbsent reports whether an entry that is missing from the cluster must not be imported.
func (c *comparison) mustStayAbsent(e *entry) bool {
	expired := (c.target.current.Expired > 0 || c.target.restored.Trimmed) && e.ts/1e6 <= c.target.lastComparison.expiredMs
	onlyAnEdit := e.is(hasEditRecord) && !e.is(opensThread) // Slack also exports the edits of deleted messages
	return expired || onlyAnEdit || c.target.withheld[e.ts]
}

// setStored records that m is the stored message for e.
func (e *entry) setStored(as entryState, m *storedMessage) {
	e.presence = as
	e.seq = uint32(m.Ordinal)
	if m.importedAsDeleted() {
		e.flags |= hasStandIn
	}
}

// isUpToDate reports whether the index entry alone shows that the message needs no amendment, so that its record
// doesn't have to be read.
func (c *comparison) isUpToDate(e *entry, m *storedMessage) bool {
	if m.note.parts != 1 || m.isRevised() || c.isNewerEdit(e, m) {
		return false
	}
	if e.is(isMissing | isTombstone) { // the export has no content to compare
		return !c.needsBaseline(e, m)
	}
	otherText := m.Basis.Unsent || (e.textSum != 0 && e.textSum != checksum(m.Body))
	if otherText || e.is(needsRecord) || c.mayBeIncomplete(m) {
		return false
	}
	// No baseline is needed while neither side has reactions, a pin or replies.
	if !m.hasBaseline() {
		return e.reactionsSum == 0 && m.Basis.Activity == "" && !e.is(opensThread)
	}
	return c.isOlderExport || e.reactionsSum == m.note.reactionsSum // an older export never changes reactions
}

// isNewerEdit reports whether the export has a later edit than the cluster.
func (c *comparison) isNewerEdit(e *entry, m *storedMessage) bool {
	if e.editedAt == undatedEdit && m.note.editedAt != 0 {
		// Parley's exports have no edit times. If the stored edit has none either, the export wins unless it is older.
		bothUndated := m.note.editedAt == undatedEdit || !m.hasNote()
		return bothUndated && !c.isOlderExport
	}
	return e.editedAt > m.note.editedAt
}

// mayBeIncomplete reports whether an import without notes was interrupted right after m, in which case further parts
// may be missing.
func (c *comparison) mayBeIncomplete(m *storedMessage) bool {
	return !m.hasNote() && !c.target.imported.Done && m.Ordinal == c.target.note.Unnoted
}

// readBack reads the messages with the given ordinals from the cluster and calls each for them in order. It prefetches
// two pages, because each request waits for the leader and uses only one server core. A third would take the store's
// last read connection away from users.
func (r *importRun) readBack(t *target, ordinals []uint64, each func(*chat.ImportedMessage)) error {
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
				ctx, stop := context.WithTimeout(ctx, callTimeout)
				defer stop()
				pages[i].list, err = r.cluster.Read(ctx, t.id, chunks[i])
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

// forEachRecord reads the record of each listed entry and calls visit. The indexes must be in ascending order.
func (c *comparison) forEachRecord(entries []int, visit func(int, *archive.Message) error) error {
	order := make([]entryRef, len(entries))
	for n, i := range entries {
		order[n].entry = int32(i)
	}
	return c.reread([]*target{c.target}, order, windowBytes, func(_ *target, _ *entry, m *archive.Message) error {
		i := entries[0]
		entries = entries[1:]
		return cmp.Or(visit(i, m), c.ctx.Err())
	})
}

// findWithheld fills t.withheld with the messages that users erased or edited in the conversations that t replaces, so
// that their original text isn't imported again.
func (b *batchBuilder) findWithheld(t *target) error {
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
		for _, ts := range old.stats.revised {
			t.withheld[ts] = true
		}
	}
	return nil
}

// readRoots reads the thread roots of the absent replies. A root that was erased, for example by retention, is marked
// as needing a stand-in.
func (b *batchBuilder) readRoots(t *target) error {
	var ordinals []uint64
	for i := range t.entries {
		if e := &t.entries[i]; e.presence == absent && e.threadTS != 0 {
			if root := t.entryAt(e.threadTS); root.seq != 0 {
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
