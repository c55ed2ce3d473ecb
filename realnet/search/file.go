package search

import (
	"cmp"
	"context"
	"database/sql"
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

	"modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/words"
)

const (
	fileName = "index.db"
	format   = "2/" + words.Version // of the schema and the terms; 0.2 has "1". A file of another one is built again
)

var errOtherFormat = errors.New("it is of another version")

// A message's rowid is the index of its entry. No text is stored, only terms. The terms of who wrote a message and of who may
// read it begin with an underscore, which no word does. A power cut may lose the last transactions; progress goes back with them.
//
// Dates need not grow with the entries, because a clock may be put back. So day only narrows the entries that a search looks at,
// and origin decides.
const (
	schema = `
CREATE VIRTUAL TABLE IF NOT EXISTS message USING fts5(terms, content='', contentless_delete=1, tokenize="ascii tokenchars '_'");
CREATE TABLE IF NOT EXISTS private(id INTEGER PRIMARY KEY, room INTEGER, seq INTEGER);
CREATE TABLE IF NOT EXISTS origin(id INTEGER PRIMARY KEY, author INTEGER, date INTEGER);
CREATE TABLE IF NOT EXISTS day(id INTEGER PRIMARY KEY, first INTEGER, last INTEGER);
CREATE TABLE IF NOT EXISTS progress(id INTEGER PRIMARY KEY, history TEXT, through INTEGER);`

	pragmas = "_pragma=busy_timeout(1000)&_pragma=journal_mode(wal)&_pragma=synchronous(normal)" +
		"&_pragma=journal_size_limit(4194304)&_pragma=cell_size_check(1)&_pragma=cache_size(-1024)"

	// Materialized, so that all work is done in the first step, which a context can interrupt.
	matchSQL = `
WITH hit AS MATERIALIZED (
	SELECT rowid AS id FROM message WHERE message MATCH ?1 AND rowid >= ?2 AND rowid < ?3
	AND (?5 OR (SELECT date >= ?6 AND date < ?7 FROM origin WHERE origin.id = message.rowid))
	ORDER BY rowid DESC LIMIT ?4)
SELECT id, ifnull(room, 0), ifnull(seq, 0) FROM hit LEFT JOIN private USING (id) ORDER BY id DESC`
)

const dayMs = 24 * 60 * 60 * 1000

const publicTerm = "_public"

func authorTerm(uid chat.UID) string { return "_a" + strconv.FormatUint(uint64(uid), 10) }

func accountTerm(uid chat.UID) string { return "_u" + strconv.FormatUint(uint64(uid), 10) }

func conversationTerm(id chat.ConversationID) string {
	return "_c" + strconv.FormatUint(uint64(id), 10)
}

// file is the database.
type file struct{ *sql.DB }

// openFile opens or makes the database in dir, and says up to which entry it knows the log.
func openFile(dir, history string) (f file, through raft.Index, err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return file{}, 0, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return file{}, 0, err
	}
	name := url.URL{Scheme: "file", Path: filepath.Join(dir, fileName), RawQuery: pragmas}
	// SQLite would make it readable for all. Its other files get the mode of this one.
	if made, err := os.OpenFile(name.Path, os.O_CREATE|os.O_EXCL, 0o600); err == nil {
		_ = made.Close()
	}
	if f.DB, err = sql.Open("sqlite", name.String()); err != nil {
		return file{}, 0, err
	}
	f.SetMaxIdleConns(Searchers + 1)
	history = format + " " + history
	var stored string
	if _, err = f.Exec(schema+"INSERT OR IGNORE INTO progress VALUES (1, ?, 0)", history); err == nil {
		err = f.QueryRow("SELECT history, through FROM progress").Scan(&stored, &through)
	}
	switch {
	case err != nil:
	case !strings.HasPrefix(stored, format+" "):
		err = errOtherFormat
	case stored != history:
		err = errors.New("it is of another cluster or epoch")
	}
	if err != nil {
		return file{}, 0, errors.Join(fmt.Errorf("open the index: %w", err), f.Close())
	}
	return f, through, nil
}

// write stores a batch in one transaction.
func (f file) write(b *batch) error {
	tx, err := f.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	prepared := map[string]*sql.Stmt{}
	exec := func(query string, args ...any) { // does nothing after an error
		if err == nil && prepared[query] == nil {
			prepared[query], err = tx.Prepare(query)
		}
		if err == nil {
			_, err = prepared[query].Exec(args...)
		}
	}
	for _, d := range b.documents {
		if d.edited {
			exec("DELETE FROM message WHERE rowid = ?", d.entry)
			if err == nil {
				d.author, err = authorOf(tx, d.entry)
			}
		} else {
			exec("INSERT OR IGNORE INTO origin VALUES (?, ?, ?)", d.entry, d.author, d.date)
		}
		if d.body == "" {
			continue
		}
		readers := conversationTerm(d.conversation)
		switch a := b.audiences[d.conversation]; {
		case a.Public:
			readers += " " + publicTerm
		case a.Pair[0] != 0:
			readers += " " + accountTerm(a.Pair[0]) + " " + accountTerm(a.Pair[1])
		default:
			exec("INSERT OR IGNORE INTO private VALUES (?, ?, ?)", d.entry, d.conversation, d.seq)
		}
		exec("INSERT INTO message(rowid, terms) VALUES (?, ?)", d.entry, authorTerm(d.author)+" "+readers+" "+words.Terms(d.body))
	}
	for day, s := range b.days() {
		exec("INSERT INTO day VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET last = excluded.last", day, s.from, s.before-1)
	}
	if exec("UPDATE progress SET through = ?", b.through); err != nil {
		return err
	}
	return tx.Commit()
}

// authorOf gives 0 for a message whose row the store has lost.
func authorOf(tx *sql.Tx, entry uint64) (author chat.UID, err error) {
	err = tx.QueryRow("SELECT ifnull(max(author), 0) FROM origin WHERE id = ?", entry).Scan(&author)
	return author, err
}

// scope is the entries and the dates that one query looks at.
type scope struct {
	entryRange
	anyDate      bool
	since, until int64
}

func (f file) scopeOf(ctx context.Context, q *replica.Match) (scope, error) {
	s := scope{entryRange{before: q.Before}, q.Filter.Since == 0 && q.Filter.Until == 0, cmp.Or(q.Filter.Since, math.MinInt64), cmp.Or(q.Filter.Until, math.MaxInt64)}
	if s.anyDate {
		return s, nil
	}
	const days = "SELECT ifnull(min(first), 0), min(ifnull(max(last) + 1, 0), ?) FROM day WHERE id BETWEEN ? AND ?"
	err := f.QueryRowContext(ctx, days, q.Before, s.since/dayMs, s.until/dayMs).Scan(&s.from, &s.before)
	return s, err
}

// find gives the newest messages that match an expression and q's filter, among those that the asker may see. The empty expression
// matches all.
func (f file) find(ctx context.Context, expression string, q *replica.Match) (entries []uint64, err error) {
	within, err := f.scopeOf(ctx, q)
	if err != nil {
		return nil, err
	}
	if q.Filter.Author != 0 {
		expression += " " + authorTerm(q.Filter.Author)
	}
	if expression != "" {
		expression = "(" + expression + ") AND "
	}
	first := map[string]uint64{} // by the term that gives access: the first number that may be read
	if q.Account != 0 {
		first[publicTerm], first[accountTerm(q.Account)] = 0, 0
	}
	for _, s := range q.Spans {
		first[conversationTerm(s.Conversation)] = s.First
	}
	for len(first) > 0 && len(entries) < q.Limit {
		readers := strings.Join(slices.Sorted(maps.Keys(first)), " OR ")
		hits, err := f.match(ctx, expression+"("+readers+")", within, q.Limit)
		if err != nil {
			return nil, err
		}
		for _, h := range hits {
			within.before = h.entry
			if from, open := first[conversationTerm(h.conversation)]; h.conversation == 0 || open && h.seq >= from {
				entries = append(entries, h.entry)
			} else { // the rest of this room is from before the account joined, too
				delete(first, conversationTerm(h.conversation))
			}
		}
		if len(hits) < q.Limit {
			break
		}
	}
	return entries[:min(len(entries), q.Limit)], nil
}

// match runs one query. Only hits in private rooms have a conversation and a number.
func (f file) match(ctx context.Context, expression string, s scope, limit int) (hits []document, err error) {
	rows, err := f.QueryContext(ctx, matchSQL, expression, s.from, s.before, limit, s.anyDate, s.since, s.until)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var d document
		if err := rows.Scan(&d.entry, &d.conversation, &d.seq); err != nil {
			return nil, err
		}
		hits = append(hits, d)
	}
	return hits, rows.Err()
}

// isDamage tells an error of the file from a shortage that passes, such as of file descriptors.
func isDamage(err error) bool {
	var e *sqlite.Error
	passing := []int{lib.SQLITE_BUSY, lib.SQLITE_NOMEM, lib.SQLITE_INTERRUPT, lib.SQLITE_CANTOPEN}
	return !errors.As(err, &e) || !slices.Contains(passing, e.Code()&0xff)
}
