package search

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/searchtext"
	"parley/realnet/internal/shmguard"
)

const (
	fileName = "index.db"
	// indexFormat identifies the schema and the tokenisation rules. Release 0.2 used "1". A file with any other format
	// is rebuilt.
	indexFormat = "4/" + searchtext.Version
)

var errOtherFormat = errors.New("it was created by another version")

// The terms are stored in FTS5 tables, one for each part of the log (part.go). A message's rowid in such a table, and
// its id in the origin table, is the index of its log entry. Only terms are stored, never text. The terms for a
// message's author and readers begin with an underscore, which no word does. A power failure may lose the latest
// transactions, but the position in the progress and edits tables rolls back with them. The progress table is the same
// in all versions, so each version can recognise another version's file.
//
// Dates don't always increase with the log index, because a clock may be set back. The day table therefore only narrows
// the range of entries to search, and origin.date decides whether a message matches. origin.in_thread preserves the
// thread flag for reindexing after an edit, whose row doesn't contain it.
//
// Erasure depends on three pragmas. auto_vacuum leaves no free pages in the file, secure_delete clears a page before it
// is reused, and temp_store keeps terms out of temporary files.
const (
	schema = `
CREATE TABLE IF NOT EXISTS part(id INTEGER PRIMARY KEY, bytes INTEGER, stale INTEGER);
CREATE TABLE IF NOT EXISTS origin(
	id INTEGER PRIMARY KEY, author INTEGER, date INTEGER, conversation INTEGER, seq INTEGER, in_thread INTEGER);
CREATE TABLE IF NOT EXISTS day(id INTEGER PRIMARY KEY, first INTEGER, last INTEGER);
CREATE TABLE IF NOT EXISTS edits(id INTEGER PRIMARY KEY, through INTEGER);
CREATE TABLE IF NOT EXISTS progress(id INTEGER PRIMARY KEY, history TEXT, through INTEGER);
INSERT OR IGNORE INTO edits VALUES (1, 0);`

	// filePragmas must run in this order, before the first table is created.
	filePragmas = "PRAGMA auto_vacuum = full; PRAGMA journal_mode = wal;"

	pragmas = "_pragma=busy_timeout(1000)&_pragma=synchronous(normal)&_pragma=secure_delete(1)&_pragma=temp_store(memory)" +
		"&_pragma=journal_size_limit(4194304)&_pragma=cell_size_check(1)&_pragma=cache_size(-1024)"

	// matchSQL searches one FTS5 table of the index. The query is materialised so that all the work happens in the
	// first step, which a context can interrupt. The "+ 0" is needed because a bare parameter as the limit would make
	// SQLite prepare the statement twice.
	matchSQL = `
WITH hit AS MATERIALIZED (
	SELECT rowid AS id FROM $part WHERE $part MATCH ?1 AND rowid >= ?2 AND rowid < ?3
	AND (?5 OR (SELECT date >= ?6 AND date < ?7 AND conversation NOT IN (SELECT value FROM json_each(?8))
		FROM origin WHERE origin.id = $part.rowid))
	ORDER BY rowid DESC LIMIT ?4 + 0)
SELECT id, conversation, seq FROM hit CROSS JOIN origin USING (id) ORDER BY id DESC`
)

const dayMs = 24 * 60 * 60 * 1000

const publicTerm = "_public"

func authorTerm(uid chat.UID) string { return "_a" + strconv.FormatUint(uint64(uid), 10) }

func accountTerm(uid chat.UID) string { return "_u" + strconv.FormatUint(uint64(uid), 10) }

func conversationTerm(id chat.ConversationID) string {
	return "_c" + strconv.FormatUint(uint64(id), 10)
}

func anyAuthorQuery(uids []chat.UID) string {
	terms := make([]string, len(uids))
	for i, uid := range uids {
		terms[i] = authorTerm(uid)
	}
	return "(" + strings.Join(terms, " OR ") + ")"
}

// indexDB is the open SQLite database of the index.
type indexDB struct {
	*sql.DB
	vocabulary *termFilter
	// partialTimeout is the time after which a search that accepts partial results starts on no further FTS5 table.
	partialTimeout time.Duration
}

// openFile opens or creates the database in dir, and returns the log position up to which it is complete.
func openFile(dir, history string) (f indexDB, at logPosition, err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return indexDB{}, at, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return indexDB{}, at, err
	}
	name := url.URL{Scheme: "file", Path: filepath.Join(dir, fileName), RawQuery: pragmas}
	if vfs := shmguard.VFS(); vfs != "" {
		name.RawQuery += "&vfs=" + vfs
	}
	// Create the file here, because SQLite would make it world-readable. The WAL and other files inherit its mode.
	if made, err := os.OpenFile(name.Path, os.O_CREATE|os.O_EXCL, 0o600); err == nil {
		_ = made.Close()
	}
	if f.DB, err = sql.Open("sqlite", name.String()); err != nil {
		return indexDB{}, at, err
	}
	f.SetMaxIdleConns(Searchers + 1)
	f.vocabulary = newVocabulary()
	f.partialTimeout = partialAfter
	history = indexFormat + " " + history
	var stored string
	_, err = f.Exec(filePragmas+schema+gapSchema+"INSERT OR IGNORE INTO progress VALUES (1, ?, 0)", history)
	if err == nil {
		err = f.QueryRow("SELECT history, progress.through, edits.through FROM progress, edits").Scan(&stored,
			&at.messagesThrough, &at.editsThrough)
	}
	stored = strings.TrimPrefix(stored, incompletePrefix)
	switch {
	case err != nil:
	case !strings.HasPrefix(stored, indexFormat+" "):
		err = errOtherFormat
	case stored != history:
		err = errors.New("it belongs to another cluster or epoch")
	}
	if err != nil {
		return indexDB{}, at, errors.Join(fmt.Errorf("open the index: %w", err), f.Close())
	}
	return f, at, nil
}

// writeTx is a write transaction on the index. It keeps its first error, after which its methods do nothing.
type writeTx struct {
	tx       *sql.Tx
	prepared map[string]*sql.Stmt
	err      error
}

// update runs change in a write transaction, and commits it unless a statement has failed.
func (f indexDB) update(change func(*writeTx)) error {
	tx, err := f.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	u := &writeTx{tx: tx, prepared: map[string]*sql.Stmt{}}
	change(u)
	if u.err != nil {
		return u.err
	}
	return tx.Commit()
}

func (u *writeTx) exec(query string, args ...any) {
	if u.err == nil && u.prepared[query] == nil {
		u.prepared[query], u.err = u.tx.Prepare(query)
	}
	if u.err == nil {
		_, u.err = u.prepared[query].Exec(args...)
	}
}

// writeBatch stores a batch in one transaction. New messages start a new part (FTS5 table) if the last one has reached
// partBytes.
func (f indexDB) writeBatch(b *batch, partBytes int) error {
	return f.update(func(u *writeTx) {
		var parts []indexPart
		parts, u.err = readParts(context.Background(), u.tx)
		if b.fillsGap() {
			u.shrinkGap(b)
		}
		var target *indexPart // the FTS5 table that receives the new messages
		added := 0
		for _, d := range b.documents {
			if d.edited && d.inThread {
				u.recordThreadRootInGap(d.logIndex)
			}
			if (d.edited && !u.removePreviousText(parts, &d)) || d.body == "" || b.erasures.isErased(&d) {
				continue
			}
			if !d.edited {
				if added == 0 {
					parts = u.ensureWritablePart(parts, b, d.logIndex, partBytes)
					target = partOf(parts, d.logIndex)
				}
				added += d.bytes()
			}
			if u.err != nil {
				return
			}
			terms := searchtext.Terms(d.body)
			f.vocabulary.add(terms)
			u.insert(partOf(parts, d.logIndex), &d, terms, b.audiences[d.conversation])
		}
		if target != nil {
			u.exec("UPDATE part SET bytes = bytes + ? WHERE id = ?", added, target.from)
			if b.fillsGap() && b.filledRange.from == b.gap.from {
				u.exec(target.sql(mergeSQL))
			}
		}
		for day, s := range b.entriesByDay() {
			u.exec("INSERT INTO day VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET first = min(first, ?2), last = max(last, ?3)",
				day, s.from, s.before-1)
		}
		u.setPosition(b.logPosition)
	})
}

func (u *writeTx) setPosition(at logPosition) {
	u.exec("UPDATE progress SET through = ?", at.messagesThrough)
	u.exec("UPDATE edits SET through = ?", at.editsThrough)
}

func (u *writeTx) insert(p *indexPart, d *document, terms string, a chat.Audience) {
	readers := conversationTerm(d.conversation)
	if a.Public {
		readers += " " + publicTerm
	} else if a.Pair[0] != 0 {
		readers += " " + accountTerm(a.Pair[0]) + " " + accountTerm(a.Pair[1])
	}
	u.exec("INSERT INTO origin VALUES (?, ?, ?, ?, ?, ?)",
		d.logIndex, d.owner(), d.date, d.conversation, d.seq, d.inThread)
	terms = authorTerm(d.author) + " " + readers + traitTerms(" ", d.traits()) + " " + terms
	u.exec("INSERT INTO "+p.table+"(rowid, terms) VALUES (?, ?)", d.logIndex, terms)
}

// removePreviousText removes an edited message's previous text from the index, and copies its author and date into d.
// It reports whether the message must be indexed again. That isn't the case if the message is a notice, has been
// erased, or is a thread root that is already indexed as one.
func (u *writeTx) removePreviousText(parts []indexPart, d *document) bool {
	wasInThread := false
	if u.err == nil {
		origin := u.tx.QueryRow("SELECT author, date, in_thread FROM origin WHERE id = ?", d.logIndex)
		u.err = origin.Scan(&d.author, &d.date, &wasInThread)
	}
	if d.inThread && wasInThread {
		return false
	}
	d.inThread = d.inThread || wasInThread
	p := partOf(parts, d.logIndex)
	switch {
	case errors.Is(u.err, sql.ErrNoRows):
		u.err = nil
		return false
	case u.err == nil && p == nil:
		u.err = fmt.Errorf("no part holds entry %d", d.logIndex)
	case u.err == nil:
		u.removeMessage(p, d.logIndex)
	}
	return u.err == nil
}

// searchScope restricts a query to a range of entries and dates, and excludes some rooms.
type searchScope struct {
	entryRange
	skipOriginCheck bool // true if since, until and excludedRooms need not be checked
	since, until    int64
	// excludedRooms is checked against the origin table, because hundreds of NOT terms would be slow in FTS5.
	excludedRooms []chat.ConversationID
	deadline      time.Time // when a partial search stops; zero for other searches
}

// partialResultError means that a partial search ran out of time. Its hits are complete from this entry onwards.
type partialResultError uint64

func (s partialResultError) Error() string {
	return fmt.Sprintf("the search stopped at entry %d", uint64(s))
}

func (f indexDB) scopeOf(ctx context.Context, q *replica.Match) (searchScope, error) {
	anyDate := q.Filter.Since == 0 && q.Filter.Until == 0
	s := searchScope{entryRange{before: q.Before}, anyDate && len(q.Hidden) == 0,
		cmp.Or(q.Filter.Since, math.MinInt64), cmp.Or(q.Filter.Until, math.MaxInt64), slices.Clone(q.Hidden), time.Time{}}
	if q.Partial {
		s.deadline = time.Now().Add(f.partialTimeout)
	}
	if anyDate {
		return s, nil
	}
	const days = "SELECT ifnull(min(first), 0), min(ifnull(max(last) + 1, 0), ?) FROM day WHERE id BETWEEN ? AND ?"
	err := f.QueryRowContext(ctx, days, q.Before, s.since/dayMs, s.until/dayMs).Scan(&s.from, &s.before)
	return s, err
}

// find returns the entries of the newest messages that match query and q's filter, and that the searching user may
// read. The empty query matches every message. The entries are also valid when the error is a partialResultError.
func (f indexDB) find(ctx context.Context, query searchtext.Query, q *replica.Match) (entries []uint64, err error) {
	within, err := f.scopeOf(ctx, q)
	if err != nil {
		return nil, err
	}
	var filters strings.Builder
	filters.WriteString(traitTerms(" AND ", q.Filter.With))
	if q.Filter.Author != 0 {
		filters.WriteString(" AND " + anyAuthorQuery(append([]chat.UID{q.Filter.Author}, q.Namesakes...)))
	}
	filters.WriteString(traitTerms(" NOT ", q.Filter.Without))
	if len(q.NotFrom) > 0 {
		filters.WriteString(" NOT " + anyAuthorQuery(q.NotFrom))
	}
	for _, id := range q.NotIn {
		filters.WriteString(" NOT " + conversationTerm(id))
	}
	query = query.WithInflections(f.vocabulary.mayHave)
	// first maps each term that grants access to the first sequence number that the user may read.
	first := map[string]uint64{}
	if q.Account != 0 {
		first[publicTerm] = 0
		first[accountTerm(q.Account)] = 0
	}
	for _, s := range q.Spans {
		first[conversationTerm(s.Conversation)] = s.First
	}
	for len(first) > 0 && len(entries) < q.Limit {
		readers := strings.Join(slices.Sorted(maps.Keys(first)), " OR ")
		var hits []document
		hits, err = f.matchParts(ctx, query.FTS5("("+readers+")"+filters.String()), within, q.Limit)
		if err != nil && !errors.As(err, new(partialResultError)) {
			return nil, err
		}
		for _, h := range hits {
			within.before = h.logIndex
			switch term := conversationTerm(h.conversation); {
			case slices.Contains(within.excludedRooms, h.conversation):
			case h.seq >= first[term]:
				entries = append(entries, h.logIndex)
			default:
				// The room's remaining hits also predate the user's membership. Exclude the room explicitly, because
				// publicTerm still matches it if an import has made it private.
				delete(first, term)
				within.excludedRooms = append(within.excludedRooms, h.conversation)
				within.skipOriginCheck = false
			}
		}
		if len(hits) < q.Limit {
			break
		}
	}
	return entries[:min(len(entries), q.Limit)], err
}

// matchParts runs an FTS5 query against each table of the index, newest first, until it has limit hits.
func (f indexDB) matchParts(ctx context.Context, expression string, s searchScope, limit int) (hits []document, err error) {
	// The transaction keeps the index's FTS5 tables from being dropped during the search.
	tx, err := f.BeginTx(ctx, nil)
	if err != nil {
		return nil, err
	}
	defer tx.Rollback()
	parts, err := readParts(ctx, tx)
	var reached partialResultError // stays 0 until a partial search has made progress
	for _, p := range slices.Backward(parts) {
		if err != nil || len(hits) == limit || p.from >= s.before || s.from >= p.before {
			continue
		}
		if reached != 0 && !time.Now().Before(s.deadline) {
			return hits, reached
		}
		complete := hits
		hits, err = p.match(ctx, tx, hits, expression, s, limit)
		if reached != 0 && ctx.Err() != nil {
			return complete, reached
		}
		if !s.deadline.IsZero() {
			reached = partialResultError(p.from)
		}
	}
	return hits, err
}

// match runs an FTS5 query against this part's table and appends its results to hits, up to a total of limit.
func (p *indexPart) match(
	ctx context.Context, tx *sql.Tx, hits []document, expression string, s searchScope, limit int,
) ([]document, error) {
	hidden, _ := json.Marshal(append([]chat.ConversationID{}, s.excludedRooms...)) // can't fail
	rows, err := tx.QueryContext(ctx, p.sql(matchSQL), expression, s.from, s.before, limit-len(hits), s.skipOriginCheck,
		s.since, s.until, string(hidden))
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var d document
		if err := rows.Scan(&d.logIndex, &d.conversation, &d.seq); err != nil {
			return nil, err
		}
		hits = append(hits, d)
	}
	return hits, rows.Err()
}

// isCorruption reports whether err indicates a broken index file, as opposed to a transient problem such as a lack of
// file descriptors.
func isCorruption(err error) bool {
	var e *sqlite.Error
	passing := []int{lib.SQLITE_BUSY, lib.SQLITE_NOMEM, lib.SQLITE_INTERRUPT, lib.SQLITE_CANTOPEN}
	return !errors.As(err, &e) || !slices.Contains(passing, e.Code()&0xff)
}
