package search

import (
	"cmp"
	"context"
	"database/sql"
	"math"
	"sort"
	"strconv"
	"strings"
)

// indexPart is the FTS5 table that holds the messages in one range of log entries. To erase a text, the index rewrites
// the table that held it, so the size of a part bounds that work regardless of the size of the index. Edits mostly
// affect the newest parts, and retention the oldest.
type indexPart struct {
	entryRange // ends where the next part begins
	table      string
	bytes      int // total size of the documents that were added
	// hasDeletions is set if a document was removed since the last rewrite. FTS5 only marks a document as deleted, and
	// keeps its terms.
	hasDeletions bool
}

// partBytes is the target size of one FTS5 table (part) of the index, which is about 40,000 messages of a dozen words.
const partBytes = 8 << 20

func newPart(from uint64) indexPart {
	return indexPart{entryRange: entryRange{from, math.MaxInt64}, table: "message_" + strconv.FormatUint(from, 10)}
}

// sql returns query with $part replaced by the table's name.
func (p *indexPart) sql(query string) string { return strings.ReplaceAll(query, "$part", p.table) }

// readParts lists the FTS5 tables (parts) into which the index is divided, oldest first.
func readParts(ctx context.Context, tx *sql.Tx) (parts []indexPart, err error) {
	rows, err := tx.QueryContext(ctx, "SELECT id, bytes, stale FROM part ORDER BY id")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var stored indexPart
		if err := rows.Scan(&stored.from, &stored.bytes, &stored.hasDeletions); err != nil {
			return nil, err
		}
		if len(parts) > 0 {
			parts[len(parts)-1].before = stored.from
		}
		p := newPart(stored.from)
		p.bytes = stored.bytes
		p.hasDeletions = stored.hasDeletions
		parts = append(parts, p)
	}
	return parts, rows.Err()
}

// partOf returns the index part (FTS5 table) that covers a log entry, or nil if the entry precedes all parts.
func partOf(parts []indexPart, entry uint64) *indexPart {
	if i := sort.Search(len(parts), func(i int) bool { return parts[i].from > entry }); i > 0 {
		return &parts[i-1]
	}
	return nil
}

// createSQL creates a part's table with prefix indexes. Without one, FTS5 must first collect all messages that match a
// prefix. That is slow for common prefixes, which are the short ones.
const createSQL = `CREATE VIRTUAL TABLE $part USING fts5(
	terms, content='', contentless_delete=1, prefix='3 4 5 6', tokenize="ascii tokenchars '_'")`

const mergeSQL = "INSERT INTO $part($part) VALUES ('optimize')"

// ensureWritablePart ensures that an index part (FTS5 table) has spare capacity for a batch's new messages, which start
// at the given log entry. It returns all parts.
func (u *writeTx) ensureWritablePart(parts []indexPart, b *batch, entry uint64, partBytes int) []indexPart {
	if b.fillsGap() {
		return u.ensureGapPart(parts, b.gap, partBytes)
	}
	if len(parts) > 0 {
		last := &parts[len(parts)-1]
		if last.bytes < partBytes && last.from >= b.gap.from {
			return parts
		}
		u.exec(last.sql(mergeSQL)) // merge the finished part, since a search reads every segment
	}
	// Start the new table where the skipped range of the log starts, so that backfilled messages can share it.
	if len(parts) == 0 || parts[len(parts)-1].from < b.gap.from {
		entry = cmp.Or(b.gap.from, entry)
	}
	return append(parts, u.createPart(entry))
}

func (u *writeTx) createPart(from uint64) indexPart {
	p := newPart(from)
	u.exec(p.sql(createSQL))
	u.exec("INSERT INTO part VALUES (?, 0, false)", from)
	return p
}

// removeMessage removes a message from search results. Its terms stay in the file until the part is rewritten.
func (u *writeTx) removeMessage(p *indexPart, entry uint64) {
	u.exec("DELETE FROM "+p.table+" WHERE rowid = ?", entry)
	u.exec("DELETE FROM origin WHERE id = ?", entry)
	if !p.hasDeletions {
		p.hasDeletions = true
		u.exec("UPDATE part SET stale = true WHERE id = ?", p.from)
	}
}

// rewritePart erases all traces of removed messages from a part. Merging produces a single segment without their terms. But
// when SQLite moves a row to another page, a copy may remain in the old page's unused space, even with secure_delete.
// Both tables that hold terms are therefore emptied, which zeroes their pages, and then refilled.
func (u *writeTx) rewritePart(p *indexPart) {
	u.exec(p.sql(mergeSQL))
	for _, table := range []string{p.table + "_data", p.table + "_idx"} {
		u.exec("CREATE TEMP TABLE kept AS SELECT * FROM " + table)
		u.exec("DELETE FROM " + table)
		u.exec("INSERT INTO " + table + " SELECT * FROM kept")
		u.exec("DROP TABLE kept")
	}
	u.exec("UPDATE part SET stale = false WHERE id = ?", p.from)
}

// dropPart deletes one FTS5 table of the index with all its messages.
func (u *writeTx) dropPart(p *indexPart) {
	u.exec("DROP TABLE " + p.table)
	u.exec("DELETE FROM origin WHERE id >= ? AND id < ?", p.from, p.before)
	u.exec("DELETE FROM part WHERE id = ?", p.from)
}
