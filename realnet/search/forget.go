package search

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// The index forgets in two steps. First a message leaves its answers: one that is edited, taken back or removed when
// the index reads the edit (file.write), all others in a round through the parts (followErasures). Then Purge removes
// the bytes.

// erasures says which messages are erased in bulk. The rows say it, so a snapshot brings it too. A value never changes.
type erasures struct {
	last     uint64                         // the position of the last erasure of any kind when they were read
	version  uint64                         // what last was when the maps changed; 0: they are empty
	through  map[chat.ConversationID]uint64 // the last number that is gone
	accounts map[chat.UID]bool
}

func (e *erasures) cover(d *document) bool {
	return d.seq <= e.through[d.conversation] || e.accounts[d.owner()]
}

// refresh gives the erasures that the store has now.
func (e *erasures) refresh(rows Rows) (*erasures, error) {
	view, err := rows([]row.Range{chat.LastErasureRange()})
	if err != nil {
		return nil, err
	}
	last := chat.LastErasureOf(view.Sets[0])
	if last == e.last {
		return e, nil
	}
	if view, err = rows(chat.ErasureRanges()); err != nil {
		return nil, err
	}
	stored, err := chat.ErasuresOf(slices.Concat(view.Sets...))
	now := &erasures{last, last, map[chat.ConversationID]uint64{}, map[chat.UID]bool{}}
	for _, s := range stored.Conversations {
		now.through[s.Conversation] = s.Through
	}
	for _, id := range stored.Rooms {
		now.through[id] = math.MaxUint64
	}
	for _, uid := range stored.Accounts {
		now.accounts[uid] = true
	}
	if maps.Equal(now.through, e.through) && maps.Equal(now.accounts, e.accounts) {
		now.version = e.version
	}
	return now, err
}

const (
	forgetShare = 4           // forgetting takes one part in forgetShare of the time, so that sends do not suffer
	purgeWait   = time.Minute // for the index to read the edits
)

// followErasures takes erased messages out of the answers, until ctx ends.
func (x *Index) followErasures(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-x.newErasures:
			_ = x.forget(ctx, false) // a failure is logged, and deletes the index
		}
	}
}

// Purge returns nil when no file of the index holds anything of a text that was replaced or erased up to an entry, and
// the file system has their space back. The store must have that entry, and Run must be running. Searches go on
// meanwhile.
func (x *Index) Purge(ctx context.Context, through raft.Index) error {
	waiting, stop := context.WithTimeout(ctx, purgeWait)
	defer stop()
	if !x.awaitProgress(waiting, func(p *progress) bool {
		return p.off != errStarting && (p.off != nil || p.edits >= through)
	}) {
		return fmt.Errorf("the search index has not reached entry %d: %w", through, waiting.Err())
	}
	if err := x.forget(ctx, true); err != nil {
		return fmt.Errorf("purge the search index: %w", err)
	}
	return nil
}

// forget goes through the parts once, and removes the erased messages from each. With bytes it removes their bytes too.
func (x *Index) forget(ctx context.Context, bytes bool) error {
	select {
	case x.forgetting <- struct{}{}:
		defer func() { <-x.forgetting }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for from := uint64(0); from != math.MaxInt64; {
		next := uint64(math.MaxInt64)
		took, err := x.change(func() (err error) {
			next, err = x.forgetInPart(from, bytes)
			return err
		})
		from = next
		if err != nil {
			return err
		}
		select {
		case <-time.After((forgetShare - 1) * took):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if !bytes {
		return nil
	}
	_, err := x.change(x.emptyWAL)
	return err
}

var errNotReady = errors.New("it is closed, or cannot read the store")

// change calls write as the only writer, and says how long that took. If write meets damage, or the index is off,
// change sees to it that there is no file. An index that is built later never holds what was erased before.
func (x *Index) change(write func() error) (time.Duration, error) {
	x.writer.Lock()
	defer x.writer.Unlock()
	if x.progress.Load().off != nil {
		return 0, os.RemoveAll(x.cfg.Dir)
	}
	if x.file.DB == nil || x.erased == nil {
		return 0, errNotReady
	}
	begin := time.Now()
	err := write()
	if err != nil && err != errWALInUse {
		x.cfg.Log.Warn("the search index cannot forget what was erased, and is built again", "err", err)
		err = x.discard(errBroken)
	}
	return time.Since(begin), err
}

// forgetInPart works on the first part from an entry on that needs it, and says where that part ends.
func (x *Index) forgetInPart(from uint64, bytes bool) (next uint64, err error) {
	next = math.MaxInt64
	err = x.file.update(func(u *update) {
		var parts []part
		parts, u.err = readParts(context.Background(), u.tx)
		i := slices.IndexFunc(parts, func(p part) bool {
			return p.from >= from && (x.checked[p.from] != x.erased.version || (bytes && p.stale))
		})
		if i < 0 {
			return
		}
		p := &parts[i]
		next = p.before
		if x.checked[p.from] != x.erased.version && !u.removeErased(p, x.erased) {
			delete(x.checked, p.from)
			return
		}
		x.checked[p.from] = x.erased.version // a failure deletes the file
		if bytes && p.stale {
			u.rewrite(p)
		}
	})
	return next, err
}

// removeErased removes the erased messages of a part, and reports whether any others are left. If none
// is, it drops the part.
func (u *update) removeErased(p *part, e *erasures) bool {
	var erased []uint64
	var others bool
	if u.err == nil {
		erased, others, u.err = p.erased(u.tx, e)
	}
	if !others {
		u.drop(p)
		return false
	}
	for _, entry := range erased {
		u.remove(p, entry)
	}
	return true
}

// erased lists the messages of a part that are erased, and says whether it has others.
func (p *part) erased(tx *sql.Tx, e *erasures) (entries []uint64, others bool, err error) {
	rows, err := tx.Query("SELECT id, author, conversation, seq FROM origin WHERE id >= ? AND id < ? ORDER BY id",
		p.from, p.before)
	if err != nil {
		return nil, false, err
	}
	defer rows.Close()
	var entry, author, conversation, seq int64 // database/sql scans other types through strings
	for rows.Next() {
		if err := rows.Scan(&entry, &author, &conversation, &seq); err != nil {
			return nil, false, err
		}
		if e.cover(
			&document{author: chat.UID(author), conversation: chat.ConversationID(conversation), seq: uint64(seq)},
		) {
			entries = append(entries, uint64(entry))
		} else {
			others = true
		}
	}
	return entries, others, rows.Err()
}

var errWALInUse = errors.New("another program is reading it")

// emptyWAL moves the WAL into the database, and cuts it to nothing. That needs a moment without searches.
func (x *Index) emptyWAL() error {
	if _, err := x.file.Exec("PRAGMA wal_checkpoint(passive)"); err != nil { // most of the work
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	var busy, frames, moved int
	err := x.file.QueryRow("PRAGMA wal_checkpoint(truncate)").Scan(&busy, &frames, &moved)
	if err == nil && busy != 0 {
		return errWALInUse
	}
	return err
}
