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
	"parley/internal/disk"
)

// A database that an earlier version wrote has old bytes in its free pages and gaps, and no pointer map, without which
// it cannot shrink. A start sees that in the pages. Then the first purge copies what is live into a new database, a
// piece at a time, beside saves. Saves note which keys they change, and those rows are copied again. At the end the new
// database takes the place of the old one, between two saves and with the same digest. Until that rename it is a draft,
// which a start removes.

const (
	pieceRows    = 1024 // are copied in one view
	pieceEntries = 256
	draftWAL     = 256 // frames: the draft's checkpoints are small, so that its syncs do not hold up those of saves
	lastRounds   = 16  // of catching up, after which saves wait for the rest, however much it is
)

// changes is what saves have done to the rows and the log since a rewrite last looked.
type changes struct {
	keys      []row.Row  // each with its key only
	cutFrom   raft.Index // the first entry that was cut or mended; 0: none
	installed bool
}

func (ch *changes) note(effects []row.Effect, cutFrom raft.Index, installed bool) {
	for _, e := range effects {
		ch.keys = append(ch.keys, row.Row{Table: e.Row.Table, Values: cloned(e.Row.Table, e.Row.Key())})
	}
	if cutFrom != 0 && (ch.cutFrom == 0 || cutFrom < ch.cutFrom) {
		ch.cutFrom = cutFrom
	}
	ch.installed = ch.installed || installed
}

// rewrite is a draft, and how far it has come.
type rewrite struct {
	store  *Store
	draft  *conn       // nil: closed
	table  int         // the tables before this one are copied …
	after  []row.Value // … and this one up to this key; nil: nothing of it
	logged raft.Index  // the log is copied up to here
	digest row.Digest  // of the draft's rows
}

var errInstalled = errors.New("a snapshot was installed meanwhile")

// rewriteIfStale replaces a database that may hold old bytes by one that holds none.
func (s *Store) rewriteIfStale(ctx context.Context) error {
	for {
		var stale bool
		err := s.betweenSaves(ctx, func() error {
			if stale = !s.wiped; !stale {
				return nil
			}
			all, free, err := s.pageCounts()
			if err == nil {
				err = s.roomToRewrite((all - free) * usualPage)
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
		} else if !errors.Is(err, errInstalled) {
			return fmt.Errorf("copy the database into a new file: %w", endingInUse(err))
		}
	}
}

// roomToRewrite refuses to write so many bytes if saves would lack room then.
func (s *Store) roomToRewrite(size int64) error {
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
		return fmt.Errorf("the database must be copied once to remove old bytes: that takes %d KiB, and %d are free. Free some space",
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
		if old != nil { // only now does the file system free its blocks, which takes long
			err = errors.Join(err, old.Close())
		}
		if err != nil {
			err = errors.Join(err, r.close(), clearDraft(s.disk, s.dir))
		}
	}()
	// If another process reads, the WAL cannot be cut. That is better found out before the work than after it.
	if err := cmp.Or(s.cutWAL(ctx), clearDraft(s.disk, s.dir)); err != nil {
		return err
	}
	if r.draft, err = create0600(s.disk, filepath.Join(s.dir, draftName)); err != nil {
		return err
	}
	if err := r.draft.begin(s.tables); err != nil {
		return err
	}
	return s.alone(ctx, func() error { return r.catchUp(ctx) }, func() (err error) {
		if err := r.finish(); err != nil {
			return err
		}
		if err := s.truncateWAL(); err != nil {
			return err
		}
		old = s.pages
		s.pages = nil
		return s.failed("replace the database", s.takeDraft())
	})
}

// catchUp copies until the draft lacks only what the last few saves did.
func (r *rewrite) catchUp(ctx context.Context) error {
	s := r.store
	for pace := s.pace(); r.table < len(s.tables); {
		if _, err := r.round(ctx); err != nil {
			return err
		}
		if err := pace.rest(); err != nil {
			return err
		}
	}
	for range lastRounds {
		if err := s.copyBeside(ctx); err != nil {
			return err
		}
		if changed, err := r.round(ctx); err != nil || changed < pieceRows {
			return err
		}
	}
	return nil
}

// round copies what saves have changed, and then the next piece of the rows, or else the log. It returns how many rows
// and entries it has copied to catch up.
func (r *rewrite) round(ctx context.Context) (n int, err error) {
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
	// The draft is written between views, so that readers stay short.
	read := func(fn func(*conn, head) error) error {
		if err := errors.Join(ctx.Err(), s.roomToRewrite(0), r.commit()); err != nil {
			return err
		}
		return s.view(false, fn)
	}
	if err := r.copyChanged(ch, read); err != nil {
		return 0, err
	}
	if r.table < len(s.tables) {
		return len(ch.keys), r.copyPiece(read)
	}
	n = len(ch.keys) + int(last-min(last, r.logged))
	return n, errors.Join(r.copyLog(last, read), r.commit())
}

// source runs fn on a view of the old database.
type source func(fn func(*conn, head) error) error

// copyChanged copies the rows again that have changed since they were copied, and drops the entries that were cut.
func (r *rewrite) copyChanged(ch changes, read source) error {
	if ch.installed {
		return errInstalled
	}
	if ch.cutFrom != 0 && ch.cutFrom <= r.logged {
		r.logged = ch.cutFrom - 1
		if err := r.draft.run(cutSQL, int64(ch.cutFrom)); err != nil {
			return err
		}
	}
	for keys := range slices.Chunk(slices.DeleteFunc(ch.keys, r.ahead), pieceRows) {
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

// ahead says whether a later piece will have the row with this key.
func (r *rewrite) ahead(key row.Row) bool {
	if i := slices.Index(r.store.tables, key.Table); i != r.table {
		return i > r.table
	}
	return r.after == nil || row.CompareKeys(key.Table, key.Values, r.after) > 0
}

func (r *rewrite) copyPiece(read source) error {
	var effects []row.Effect
	err := read(func(c *conn, _ head) error {
		return c.piece(r.store.tables[r.table], r.after, pieceRows, func(found row.Row) error {
			effects = append(effects, row.Effect{Op: row.Insert, Row: found})
			return nil
		})
	})
	if err != nil {
		return err
	}
	if len(effects) < pieceRows {
		r.table++
		r.after = nil
	} else {
		r.after = effects[pieceRows-1].Row.Key()
	}
	return r.draft.apply(r.store.tables, effects, &r.digest)
}

// copyLog copies the entries up to last, as far as the log still has them, and drops those that were compacted.
func (r *rewrite) copyLog(last raft.Index, read source) error {
	for {
		var entries []raft.Entry
		var compact raft.Index
		err := read(func(c *conn, h head) error {
			compact = h.compact.Index
			last = min(last, h.last.Index)
			if r.logged = max(r.logged, compact); r.logged >= last {
				return nil
			}
			return c.entries(r.logged+1, min(last, r.logged+pieceEntries), func(e raft.Entry) error {
				entries = append(entries, e)
				return nil
			})
		})
		if err == nil {
			err = r.draft.run(compactSQL, int64(compact))
		}
		if err == nil {
			err = r.draft.append(&head{last: raft.Mark{Index: r.logged}}, entries)
		}
		if r.logged += raft.Index(len(entries)); err != nil || r.logged >= last {
			return err
		}
	}
}

// commit ends the draft's transaction and begins the next.
func (r *rewrite) commit() error {
	if err := r.draft.run("COMMIT"); err != nil {
		return err
	}
	frames, _, err := r.draft.checkpoint("NOOP")
	if err == nil && frames >= draftWAL {
		_, _, err = r.draft.checkpoint("PASSIVE")
	}
	if err != nil {
		return err
	}
	return r.draft.run("BEGIN IMMEDIATE")
}

// finish makes the draft equal to the database, and one synced file. The caller owns the writer.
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
		return damaged("the rows have digest %v, %v was saved", r.digest, s.head.digest)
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

// takeDraft puts the draft in the place of the database, whose WAL is empty. Nobody reads.
func (s *Store) takeDraft() error {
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
	return s.disk.Sync(s.dir) // for the name of the new WAL: SQLite ignores it if its own sync fails
}
