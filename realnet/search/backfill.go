package search

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// An index that is far behind, as on a new server, skips to the end of the log so that recent messages are searchable
// immediately. The skipped entries form a gap, which the index fills from newest to oldest while it follows the log.
//
// A message in a gap is read with its current text, so its earlier edits can be ignored. Replies are indexed before
// their root, so the table gap_root remembers which messages in a gap start a thread.
//
// No part has messages on both sides of a gap. The part that is being filled starts where the gap starts, and is
// renamed to its real first entry once it is full.

const (
	gapSchema = `
CREATE TABLE IF NOT EXISTS gap(id INTEGER PRIMARY KEY, before INTEGER);
CREATE TABLE IF NOT EXISTS gap_root(id INTEGER PRIMARY KEY);`

	// incompletePrefix is prepended to progress.history while there are gaps, so that older versions, which don't
	// support gaps, rebuild the index.
	incompletePrefix = "incomplete "

	// maxLag is how many log entries the index may fall behind. Beyond that, it skips to the last maxLag/10 entries and
	// fills in the rest later.
	maxLag = 20_000
)

// BuildProgress is the progress of an index that is still missing older messages.
type BuildProgress struct {
	Done, Total uint64        // counted in log entries
	Left        time.Duration // estimated time remaining, or 0 if not known yet
}

// Building returns the progress of the build, or nil if the index is complete or unavailable. It never blocks.
func (x *Index) Building() *BuildProgress { return x.progress.Load().build }

// backfill is the index writer's in-memory summary of the gaps, which are ranges of the log that the index has skipped
// and must still fill.
type backfill struct {
	newestGap      entryRange // zero if there is no gap
	missingEntries uint64     // total number of log entries in all gaps
	startedAt      time.Time  // when this process started to fill the gaps
	filledEntries  uint64     // number of entries filled since startedAt
}

func (g *backfill) load(f indexDB) error {
	if g.missingEntries == 0 {
		*g = backfill{startedAt: time.Now()}
	}
	const query = "SELECT ifnull(max(id), 0), ifnull(max(before), 0), ifnull(sum(before - id), 0) FROM gap"
	return f.QueryRow(query).Scan(&g.newestGap.from, &g.newestGap.before, &g.missingEntries)
}

func (g *backfill) progress(at logPosition) *BuildProgress {
	if g.missingEntries == 0 {
		return nil
	}
	b := &BuildProgress{Done: uint64(at.messagesThrough) - g.missingEntries, Total: uint64(at.messagesThrough)}
	if g.filledEntries > 0 {
		b.Left = time.Duration(float64(time.Since(g.startedAt)) * float64(g.missingEntries) / float64(g.filledEntries))
	}
	return b
}

// skipAhead makes an index that is far behind the store jump to the recent entries, leaving a gap to fill later. During
// a burst of writes, it does so only if a search is waiting, because each gap leaves a small FTS5 table behind.
func (x *Index) skipAhead() error {
	if x.logRate.inBurst && x.numWaiters.Load() == 0 {
		return nil
	}
	view, err := x.cfg.Rows([]row.Range{chat.LastErasureRange()}) // any read returns the store's position
	if err != nil {
		return storeError(err)
	}
	at := x.progress.Load().logPosition
	if view.Index <= at.messagesThrough+x.maxLag {
		return nil
	}
	err = x.file.update(func(u *writeTx) { at = u.recordGap(at, view.Index-x.maxLag/10) })
	if err = errors.Join(err, x.gaps.load(x.file)); err != nil {
		return errors.Join(err, x.discard(errIndexFailed))
	}
	if x.rebuildStart.IsZero() {
		x.cfg.Log.Info("building the search index, newest messages first", "entries", x.gaps.missingEntries)
		x.rebuildStart = time.Now()
	}
	x.publish(at, nil)
	return nil
}

// recordGap marks the log entries after position at, up to and including entry to, as skipped, and returns the index's
// new position.
func (u *writeTx) recordGap(at logPosition, to raft.Index) logPosition {
	var parts []indexPart
	parts, u.err = readParts(context.Background(), u.tx)
	u.exec("UPDATE progress SET history = ? || history WHERE NOT EXISTS (SELECT 1 FROM gap)", incompletePrefix)
	u.exec("INSERT INTO gap VALUES (?, ?)", at.messagesThrough+1, to+1)
	at.messagesThrough = to
	if len(parts) == 0 { // an empty index has no text that an edit could replace
		at.editsThrough = max(at.editsThrough, to)
	}
	u.setPosition(at)
	return at
}

// fillGap indexes one batch of messages from the end of the newest range of log entries that the index has skipped.
func (x *Index) fillGap() error {
	b := newBatch(x.progress.Load().logPosition)
	b.gap = x.gaps.newestGap
	b.filledRange = entryRange{b.gap.before, b.gap.before}
	for b.filledRange.from > b.gap.from && b.bytes < min(batchBytes, x.partBytes) {
		if err := b.readOlderMessages(x.cfg.Rows); err != nil {
			return storeError(err)
		}
	}
	if err := b.loadMetadata(x.cfg.Rows, x.erased); err != nil {
		return storeError(err)
	}
	x.gaps.filledEntries += b.filledRange.before - b.filledRange.from
	if err := errors.Join(x.file.writeBatch(b, x.partBytes), x.gaps.load(x.file)); err != nil {
		return errors.Join(err, x.discard(errIndexFailed))
	}
	x.publishBatch(b)
	return nil
}

// readOlderMessages adds the next older messages to the batch, extending b.fills towards the start of the gap.
func (b *batch) readOlderMessages(rows Rows) error {
	older := chat.MessageAt(b.gap.from)
	older.To = chat.MessageAt(b.filledRange.from - 1).To
	older.Desc = true
	older.Limit = rowsPerRead
	view, err := rows([]row.Range{older})
	if err != nil {
		return err
	}
	messages, err := decodeAll(view.Sets[0], chat.MessageOf)
	if err != nil {
		return err
	}
	slices.Reverse(messages)
	b.filledRange.from = b.gap.from
	if len(messages) == rowsPerRead {
		b.filledRange.from = messages[0].Index
	}
	return b.addWithCurrentTexts(rows, b.documentsOf(messages))
}

func (b *batch) fillsGap() bool { return b.filledRange != entryRange{} }

// ensureGapPart ensures that an index part (one FTS5 table) with spare capacity starts at the first entry of the
// skipped range gap. It returns all parts.
func (u *writeTx) ensureGapPart(parts []indexPart, gap entryRange, partBytes int) []indexPart {
	if p := partOf(parts, gap.from); p != nil && p.from == gap.from {
		if p.bytes < partBytes {
			return parts
		}
		u.exec(p.sql(mergeSQL))
		u.exec("ALTER TABLE " + p.table + " RENAME TO " + newPart(gap.before).table)
		u.exec("UPDATE part SET id = ? WHERE id = ?", gap.before, p.from)
	}
	u.createPart(gap.from)
	if u.err == nil {
		parts, u.err = readParts(context.Background(), u.tx)
	}
	return parts
}

// recordThreadRootInGap remembers that a message starts a thread, if the message is in a range of the log that hasn't
// been indexed yet.
func (u *writeTx) recordThreadRootInGap(entry uint64) {
	u.exec("INSERT OR IGNORE INTO gap_root SELECT ?1 FROM gap WHERE id <= ?1 AND ?1 < before", entry)
}

// shrinkGap records that a batch's log entries are no longer missing from the index, and marks the thread roots among
// its documents.
func (u *writeTx) shrinkGap(b *batch) {
	var roots map[uint64]bool
	if u.err == nil {
		roots, u.err = takeThreadRootsInGap(u.tx, b.filledRange.from)
	}
	for i, d := range b.documents {
		b.documents[i].inThread = d.inThread || roots[d.logIndex]
	}
	u.exec("UPDATE gap SET before = ? WHERE id = ?", b.filledRange.from, b.gap.from)
	u.exec("DELETE FROM gap WHERE id = before")
	u.exec("UPDATE progress SET history = substr(history, ?) WHERE NOT EXISTS (SELECT 1 FROM gap)", len(incompletePrefix)+1)
}

func takeThreadRootsInGap(tx *sql.Tx, from uint64) (map[uint64]bool, error) {
	rows, err := tx.Query("DELETE FROM gap_root WHERE id >= ? RETURNING id", from)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	roots := map[uint64]bool{}
	for rows.Next() {
		var entry uint64
		if err := rows.Scan(&entry); err != nil {
			return nil, err
		}
		roots[entry] = true
	}
	return roots, rows.Err()
}
