package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"parley/core/raft"
	"parley/core/row"
	"parley/internal/sys/disk"
)

// This file rewrites the database into a new file while saves continue.
//
// A database written by an earlier version has stale bytes in its free pages and gaps, and can't shrink because it has
// no pointer map. The page check at startup detects this, and the first purge then copies the live data into a new
// database in batches. Saves record which keys they change, and those rows are copied again. Finally, between two
// saves, the new database replaces the old one, provided that their digests match. Until that rename, the new file is
// only a draft, which is removed at startup.

const (
	rowsPerBatch    = 1024 // rows copied per read transaction
	entriesPerBatch = 256
	// draftCheckpointFrames is the WAL size, in frames, at which the new database of a rewrite is checkpointed. Small
	// checkpoints keep its syncs from delaying those of saves.
	draftCheckpointFrames = 256
	// maxCatchUpRounds limits how often a rewrite recopies the rows that concurrent saves have changed. After that,
	// saves are blocked until the rest is copied, however large it is.
	maxCatchUpRounds = 16
)

// changes records how saves have modified the rows and the log since the previous round of a rewrite.
type changes struct {
	keys              []row.Row  // the changed rows, with only their key columns
	truncatedFrom     raft.Index // the first log entry that was truncated or repaired, or 0
	snapshotInstalled bool
}

func (ch *changes) note(effects []row.Effect, cutFrom raft.Index, installed bool) {
	for _, e := range effects {
		ch.keys = append(ch.keys, row.Row{Table: e.Row.Table, Values: cloned(e.Row.Table, e.Row.Key())})
	}
	if cutFrom != 0 && (ch.truncatedFrom == 0 || cutFrom < ch.truncatedFrom) {
		ch.truncatedFrom = cutFrom
	}
	ch.snapshotInstalled = ch.snapshotInstalled || installed
}

// rewrite is the state of a running rewrite: the draft database and the position up to which it has been filled.
type rewrite struct {
	store       *Store
	draft       *conn       // the new database; nil once closed
	tableIndex  int         // index of the table being copied; earlier tables are complete
	lastKey     []row.Value // last key copied from that table, or nil if there is none yet
	logCopiedTo raft.Index  // index of the last log entry copied
	digest      row.Digest  // digest of the rows copied so far
}

var errSnapshotInstalled = errors.New("a snapshot was installed meanwhile")

// rewriteIfStale rewrites the database if it may contain stale bytes of deleted rows.
func (s *Store) rewriteIfStale(ctx context.Context) error {
	for {
		var stale bool
		err := s.betweenSaves(ctx, func() error {
			if stale = !s.wiped; !stale {
				return nil
			}
			all, free, err := s.pageCounts()
			if err == nil {
				err = s.checkRewriteSpace((all - free) * usualPage)
			}
			if err == nil {
				s.changes = &changes{}
			}
			return err
		})
		if err != nil || !stale {
			return err
		}
		if err = s.rewrite(ctx); err == nil {
			return nil
		} else if !errors.Is(err, errSnapshotInstalled) {
			return fmt.Errorf("copy the database into a new file: %w", endingInUse(err))
		}
	}
}

// checkRewriteSpace returns an error if writing size bytes would leave too little disk space for saves.
func (s *Store) checkRewriteSpace(size int64) error {
	r := s.room.Load()
	left := r.left
	if free, _, unknown := s.disk.Space(s.dir); unknown == nil {
		left = min(left, free)
	}
	need := size + size/8
	if r.others != unknownRoom.others {
		need += r.others
	}
	if left < need {
		return fmt.Errorf("purging erased data requires a copy of the database, which needs %d KiB, but only %d KiB are free. Free some space",
			need>>10, max(left, 0)>>10)
	}
	return nil
}

func (s *Store) rewrite(ctx context.Context) (err error) {
	r := &rewrite{store: s}
	var old disk.File
	defer func() {
		s.writing.Lock()
		s.changes = nil
		s.writing.Unlock()
		if old != nil { // closing frees the old file's blocks, which is slow, so do it without the lock
			err = errors.Join(err, old.Close())
		}
		if err != nil {
			err = errors.Join(err, r.close(), clearDraft(s.disk, s.dir))
		}
	}()
	// The WAL can't be truncated while another process is reading the database. Detect that before doing the work.
	if err := cmp.Or(s.emptyWAL(ctx), clearDraft(s.disk, s.dir)); err != nil {
		return err
	}
	if r.draft, err = create0600(s.disk, filepath.Join(s.dir, draftName)); err != nil {
		return err
	}
	if err := r.draft.begin(s.tables); err != nil {
		return err
	}
	return s.runExclusive(ctx, func() error { return r.catchUp(ctx) }, func() (err error) {
		if err := r.finish(); err != nil {
			return err
		}
		if err := s.truncateWAL(); err != nil {
			return err
		}
		old = s.pages
		s.pages = nil
		return s.poisonOnError("replace the database", s.switchToDraft())
	})
}

// catchUp copies data into the new database until it is missing only the changes of the last few saves.
func (r *rewrite) catchUp(ctx context.Context) error {
	s := r.store
	for pace := s.pace(); r.tableIndex < len(s.tables); {
		if _, err := r.copyRound(ctx); err != nil {
			return err
		}
		if err := pace.rest(); err != nil {
			return err
		}
	}
	for range maxCatchUpRounds {
		if err := s.checkpointConcurrently(ctx); err != nil {
			return err
		}
		if changed, err := r.copyRound(ctx); err != nil || changed < rowsPerBatch {
			return err
		}
	}
	return nil
}

// copyRound copies the rows that saves have changed, followed by the next batch of rows or, once all tables are copied,
// the log. It returns the number of changed rows and new log entries, which measures how far the draft was behind.
func (r *rewrite) copyRound(ctx context.Context) (n int, err error) {
	s := r.store
	var ch changes
	var last raft.Index
	err = s.betweenSaves(ctx, func() error {
		ch = *s.changes
		*s.changes = changes{}
		last = s.head.last.Index
		return nil
	})
	if err != nil {
		return 0, err
	}
	// Commit the writes to the new database before each read of the old one, to keep read transactions short.
	read := func(fn func(*conn, head) error) error {
		if err := errors.Join(ctx.Err(), s.checkRewriteSpace(0), r.commit()); err != nil {
			return err
		}
		return s.view(false, fn)
	}
	if err := r.copyChanged(ch, read); err != nil {
		return 0, err
	}
	if r.tableIndex < len(s.tables) {
		return len(ch.keys), r.copyBatch(read)
	}
	n = len(ch.keys) + int(last-min(last, r.logCopiedTo))
	return n, errors.Join(r.copyLog(last, read), r.commit())
}

// viewFunc calls fn with a consistent view of the old database.
type viewFunc func(fn func(*conn, head) error) error

// copyChanged recopies the rows that have changed since they were copied, and deletes truncated log entries from the
// draft.
func (r *rewrite) copyChanged(ch changes, read viewFunc) error {
	if ch.snapshotInstalled {
		return errSnapshotInstalled
	}
	if ch.truncatedFrom != 0 && ch.truncatedFrom <= r.logCopiedTo {
		r.logCopiedTo = ch.truncatedFrom - 1
		if err := r.draft.run(cutSQL, int64(ch.truncatedFrom)); err != nil {
			return err
		}
	}
	for keys := range slices.Chunk(slices.DeleteFunc(ch.keys, r.isAheadOfCursor), rowsPerBatch) {
		effects := make([]row.Effect, len(keys))
		err := read(func(c *conn, _ head) error {
			for i, key := range keys {
				now, there, err := c.find(key)
				if err != nil {
					return err
				}
				effects[i] = row.Effect{Op: row.Put, Row: now}
				if !there {
					effects[i] = row.Effect{Op: row.Delete, Row: key}
				}
			}
			return nil
		})
		if err == nil {
			err = r.draft.apply(r.store.tables, effects, &r.digest)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isAheadOfCursor reports whether the copy has not reached this key yet, so that a later batch will include its row.
func (r *rewrite) isAheadOfCursor(key row.Row) bool {
	if i := slices.Index(r.store.tables, key.Table); i != r.tableIndex {
		return i > r.tableIndex
	}
	return r.lastKey == nil || row.CompareKeys(key.Table, key.Values, r.lastKey) > 0
}

func (r *rewrite) copyBatch(read viewFunc) error {
	var effects []row.Effect
	err := read(func(c *conn, _ head) error {
		return c.piece(r.store.tables[r.tableIndex], r.lastKey, rowsPerBatch, func(found row.Row) error {
			effects = append(effects, row.Effect{Op: row.Insert, Row: found})
			return nil
		})
	})
	if err != nil {
		return err
	}
	if len(effects) < rowsPerBatch {
		r.tableIndex++
		r.lastKey = nil
	} else {
		r.lastKey = effects[rowsPerBatch-1].Row.Key()
	}
	return r.draft.apply(r.store.tables, effects, &r.digest)
}

// copyLog copies the log entries up to last that still exist, and deletes compacted entries from the draft.
func (r *rewrite) copyLog(last raft.Index, read viewFunc) error {
	for {
		var entries []raft.Entry
		var compact raft.Index
		err := read(func(c *conn, h head) error {
			compact = h.compact.Index
			last = min(last, h.last.Index)
			if r.logCopiedTo = max(r.logCopiedTo, compact); r.logCopiedTo >= last {
				return nil
			}
			return c.entries(r.logCopiedTo+1, min(last, r.logCopiedTo+entriesPerBatch), func(e raft.Entry) error {
				entries = append(entries, e)
				return nil
			})
		})
		if err == nil {
			err = r.draft.run(compactSQL, int64(compact))
		}
		if err == nil {
			err = r.draft.append(&head{last: raft.Mark{Index: r.logCopiedTo}}, entries)
		}
		if r.logCopiedTo += raft.Index(len(entries)); err != nil || r.logCopiedTo >= last {
			return err
		}
	}
}

// commit commits the draft's transaction, checkpoints its WAL if necessary, and begins a new transaction.
func (r *rewrite) commit() error {
	if err := r.draft.run("COMMIT"); err != nil {
		return err
	}
	frames, _, err := r.draft.checkpoint("NOOP")
	if err == nil && frames >= draftCheckpointFrames {
		_, _, err = r.draft.checkpoint("PASSIVE")
	}
	if err != nil {
		return err
	}
	return r.draft.run("BEGIN IMMEDIATE")
}

// finish copies the remaining changes and leaves the draft as a single synced file that matches the database. The
// caller must hold the writing lock.
func (r *rewrite) finish() error {
	s := r.store
	c := r.draft
	read := func(fn func(*conn, head) error) error { return fn(s.w, s.head) }
	if err := r.copyChanged(*s.changes, read); err != nil {
		return err
	}
	if err := r.copyLog(s.head.last.Index, read); err != nil {
		return err
	}
	if r.digest != s.head.digest {
		return damaged("the database has digest %v, but %v was recorded", r.digest, s.head.digest)
	}
	for _, t := range []*row.Table{identTable, hardTable} {
		if err := s.w.rows(t, allSQL(t), c.insertOne); err != nil {
			return err
		}
	}
	if err := c.run("COMMIT"); err != nil {
		return err
	}
	if err := errors.Join(c.empty(), r.close()); err != nil {
		return err
	}
	draft := filepath.Join(s.dir, draftName)
	return errors.Join(s.disk.RemoveAll(draft+walSuffix), s.disk.RemoveAll(draft+"-shm"), s.disk.Sync(draft))
}

func (r *rewrite) close() error {
	c := r.draft
	r.draft = nil
	return closeReader(c)
}

// switchToDraft replaces the database file with its rewritten copy. The WAL must be empty, and no reader may be
// running.
func (s *Store) switchToDraft() error {
	if err := s.renewReaders(); err != nil {
		return err
	}
	if err := s.replaceDatabase(filepath.Join(s.dir, draftName)); err != nil {
		return err
	}
	s.wiped = true
	if err := errors.Join(s.openPages(), s.openCopier()); err != nil {
		return err
	}
	// Make the new WAL's directory entry durable. SQLite ignores a failure of its own directory sync.
	return s.disk.Sync(s.dir)
}
