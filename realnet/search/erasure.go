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

// Erased messages are removed from the index in two steps. First, a message is removed from search results. For an
// edited, deleted or removed message, that happens when the index reads the edit (indexDB.write). For bulk erasures, it
// happens in a pass over all parts (followErasures). Later, Purge removes the message's terms from the disk.

// erasures is an immutable summary of which messages have been erased in bulk. It is derived from the stored rows, so
// it also covers erasures that arrive in a snapshot.
type erasures struct {
	lastErasure uint64 // log index of the latest erasure of any kind, when the rows were read
	// version is the value of lastErasure when the two maps below last changed. It is 0 if they are empty.
	version        uint64
	erasedThrough  map[chat.ConversationID]uint64 // highest erased sequence number, by conversation
	erasedAccounts map[chat.UID]bool
}

func (e *erasures) isErased(d *document) bool {
	return d.seq <= e.erasedThrough[d.conversation] || e.erasedAccounts[d.owner()]
}

// refresh returns the store's current erasures, which is e itself if nothing has been erased since.
func (e *erasures) refresh(rows Rows) (*erasures, error) {
	view, err := rows([]row.Range{chat.LastErasureRange()})
	if err != nil {
		return nil, err
	}
	last := chat.LastErasureOf(view.Sets[0])
	if last == e.lastErasure {
		return e, nil
	}
	if view, err = rows(chat.ErasureRanges()); err != nil {
		return nil, err
	}
	stored, err := chat.ErasuresOf(slices.Concat(view.Sets...))
	now := &erasures{last, last, map[chat.ConversationID]uint64{}, map[chat.UID]bool{}}
	for _, s := range stored.Conversations {
		now.erasedThrough[s.Conversation] = s.Through
	}
	for _, id := range stored.Rooms {
		now.erasedThrough[id] = math.MaxUint64
	}
	for _, uid := range stored.Accounts {
		now.erasedAccounts[uid] = true
	}
	if maps.Equal(now.erasedThrough, e.erasedThrough) && maps.Equal(now.erasedAccounts, e.erasedAccounts) {
		now.version = e.version
	}
	return now, err
}

const (
	purgeTimeDivisor = 4           // erasure runs for 1/4 of the time, so that it doesn't slow down sends
	purgeWaitTimeout = time.Minute // how long Purge waits for the index to read the edits
)

// followErasures removes erased messages from the search results whenever there are new erasures, until ctx is
// cancelled.
func (x *Index) followErasures(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-x.newErasures:
			_ = x.eraseAllParts(ctx, false) // a failure is logged and discards the index
		}
	}
}

// Purge erases deleted text from the index files. When it returns nil, no file contains any term of a text that was
// replaced or erased up to the entry through, and the space has been returned to the file system. The store must
// already contain that entry, and Run must be running. Searches continue meanwhile.
func (x *Index) Purge(ctx context.Context, through raft.Index) error {
	waiting, stop := context.WithTimeout(ctx, purgeWaitTimeout)
	defer stop()
	if !x.awaitProgress(waiting, func(p *indexState) bool {
		return p.unavailable != errStarting && (p.unavailable != nil || p.editsThrough >= through)
	}) {
		return fmt.Errorf("the search index has not reached entry %d: %w", through, waiting.Err())
	}
	if err := x.eraseAllParts(ctx, true); err != nil {
		return fmt.Errorf("purge the search index: %w", err)
	}
	return nil
}

// eraseAllParts removes the erased messages from the search results of each part (FTS5 table) of the index. If bytes is
// true, it also removes their terms from the disk.
func (x *Index) eraseAllParts(ctx context.Context, bytes bool) error {
	select {
	case x.erasureSlot <- struct{}{}:
		defer func() { <-x.erasureSlot }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for from := uint64(0); from != math.MaxInt64; {
		next := uint64(math.MaxInt64)
		took, err := x.withWriter(func() (err error) {
			next, err = x.eraseNextPart(from, bytes)
			return err
		})
		from = next
		if err != nil {
			return err
		}
		select {
		case <-time.After((purgeTimeDivisor - 1) * took):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if !bytes {
		return nil
	}
	_, err := x.withWriter(x.emptyWAL)
	return err
}

var errNotReady = errors.New("it is closed, or cannot read the store")

// withWriter calls write with the writer lock held, and returns how long that took. If write fails or the index is
// disabled, it deletes the index file instead. That is safe, because a rebuilt index never contains previously erased
// messages.
func (x *Index) withWriter(write func() error) (time.Duration, error) {
	x.writerMu.Lock()
	defer x.writerMu.Unlock()
	if x.progress.Load().unavailable != nil {
		return 0, os.RemoveAll(x.cfg.Dir)
	}
	if x.file.DB == nil || x.erased == nil {
		return 0, errNotReady
	}
	begin := time.Now()
	err := write()
	if err != nil && err != errWALInUse {
		x.cfg.Log.Warn("cannot remove erased text from the search index, so it is being rebuilt", "err", err)
		err = x.discard(errIndexFailed)
	}
	return time.Since(begin), err
}

// eraseNextPart removes erased messages from the first part (FTS5 table) that starts at or after log entry from and
// needs work. It returns the log entry at which that part ends.
func (x *Index) eraseNextPart(from uint64, bytes bool) (next uint64, err error) {
	next = math.MaxInt64
	err = x.file.update(func(u *writeTx) {
		var parts []indexPart
		parts, u.err = readParts(context.Background(), u.tx)
		i := slices.IndexFunc(parts, func(p indexPart) bool {
			return p.from >= from && (x.erasureVersions[p.from] != x.erased.version || (bytes && p.hasDeletions))
		})
		if i < 0 {
			return
		}
		p := &parts[i]
		next = p.before
		if x.erasureVersions[p.from] != x.erased.version && !u.removeErased(p, x.erased) {
			delete(x.erasureVersions, p.from)
			return
		}
		x.erasureVersions[p.from] = x.erased.version // safe before the commit, since a failure deletes the index
		if bytes && p.hasDeletions {
			u.rewritePart(p)
		}
	})
	return next, err
}

// removeErased removes the erased messages from one part (FTS5 table) of the index, and reports whether any messages
// remain. If none do, it drops the part.
func (u *writeTx) removeErased(p *indexPart, e *erasures) bool {
	var erased []uint64
	var others bool
	if u.err == nil {
		erased, others, u.err = p.listErased(u.tx, e)
	}
	if !others {
		u.dropPart(p)
		return false
	}
	for _, entry := range erased {
		u.removeMessage(p, entry)
	}
	return true
}

// listErased returns the entries of the part's erased messages, and reports whether the part has any other messages.
func (p *indexPart) listErased(tx *sql.Tx, e *erasures) (entries []uint64, others bool, err error) {
	rows, err := tx.Query("SELECT id, author, conversation, seq FROM origin WHERE id >= ? AND id < ? ORDER BY id",
		p.from, p.before)
	if err != nil {
		return nil, false, err
	}
	defer rows.Close()
	var entry, author, conversation, seq int64 // database/sql would convert other types via strings
	for rows.Next() {
		if err := rows.Scan(&entry, &author, &conversation, &seq); err != nil {
			return nil, false, err
		}
		if e.isErased(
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

// emptyWAL checkpoints the WAL and truncates it to zero bytes. It briefly blocks searches.
func (x *Index) emptyWAL() error {
	if _, err := x.file.Exec("PRAGMA wal_checkpoint(passive)"); err != nil { // does most of the work without the lock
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
