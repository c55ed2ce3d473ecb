package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

const (
	stepTime  = 2 * time.Millisecond // a step of a purge works so long, and then commits
	stepPages = 256                  // it gives back so many pages at most
	// pages by which one checkpoint cuts the database: the file system takes time for each
	shrinkMost = 2048
	longPause  = 50 * time.Millisecond // between two looks at a reader that takes long
)

// Purge makes the store forget. When it returns nil, no file holds a byte of a row or entry that was deleted or
// overwritten before the call, no snapshot below through is in the stage, and the free pages are back with the file
// system. A copy that was set aside for a repair stays.
//
// It may run beside all other methods, and holds up a Save for one short step at most. After an error it can be called
// again. If the database itself could not be written, the store is poisoned, as by a Save.
//
// Deleted cells and freed pages are zeroed by the Save that deletes them, and gaps in pages by the checkpoint
// (gaps.go). So what is left to do depends only on what has changed: to cut off the free pages, and to empty the WAL.
func (s *Store) Purge(ctx context.Context, through raft.Index) error {
	s.purging.Lock()
	defer s.purging.Unlock()
	if err := cmp.Or(ctx.Err(), s.ready()); err != nil {
		return fmt.Errorf("purge the store: %w", err)
	}
	// Each part is done even if an earlier one cannot be: it may free the room that the other lacks.
	err := cmp.Or(s.rewriteIfStale(ctx), s.shrink(ctx), s.cutWAL(ctx), ending(s.purgeStage(through)),
		ending(s.disk.Sync(s.dir)))
	if err == nil {
		err = s.repack(ctx)
	}
	if err != nil {
		return fmt.Errorf("purge the store: %w", err)
	}
	return nil
}

var (
	errAwaitsRepair = errors.New("its rows are damaged, and wait for a snapshot from another server")
	errNoRoomForWAL = errors.New("the disk has no room to copy the WAL into the database: free some space")
	errOtherReader  = errors.New("another process reads the database: close it")
	errTooLarge     = fmt.Errorf("the database has %d GiB or more, and old bytes cannot be removed from one so large",
		int64(mostPages)*usualPage>>30)
)

// betweenSaves runs do as the owner of the writer.
func (s *Store) betweenSaves(ctx context.Context, do func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.ready(); err != nil {
		return err
	}
	if err := s.settle(); err != nil {
		return err
	}
	if s.rotten.Load() != nil || s.head.digest == condemned {
		return errAwaitsRepair
	}
	return do()
}

// failed poisons the store if the writer has met an error.
func (s *Store) failed(doing string, err error) error {
	if err == nil {
		return nil
	}
	return s.poison(fmt.Errorf("%s: %w", doing, err))
}

// pageCounts returns how many pages the database has, and how many of them are free.
func (s *Store) pageCounts() (all, free int64, err error) {
	if all, err = s.w.number("PRAGMA page_count"); err == nil {
		free, err = s.w.number("PRAGMA freelist_count")
	}
	if err == nil && all >= mostPages {
		return 0, 0, errTooLarge
	}
	return all, free, s.failed("count pages", err)
}

// shrink gives back as many pages as are free now. Saves may free more meanwhile, without end.
func (s *Store) shrink(ctx context.Context) error {
	var left, uncut int64
	err := s.betweenSaves(ctx, func() (err error) { _, left, err = s.pageCounts(); return err })
	for pace := s.pace(); err == nil && left > 0; {
		err = s.betweenSaves(ctx, func() error {
			if !s.roomToCopy() {
				return errNoRoomForWAL
			}
			n, err := s.w.vacuum(min(left, stepPages, 1+s.walMost()/usualPage/walSteps))
			if err != nil {
				return s.failed("give back free pages", err)
			}
			left -= n
			uncut += n
			if n == 0 {
				left = 0
				return nil // nothing was written, so no copy may begin
			}
			s.unseen = 0
			s.checkpointIfDue(replica.Save{})
			return nil
		})
		if err == nil {
			err = pace.rest()
		}
		if err == nil && uncut >= shrinkMost {
			err = s.copyBeside(ctx)
			uncut = 0
			pace = s.pace()
		}
	}
	return err
}

// vacuum moves up to most pages from the end of the database into free ones, and returns by how many it has shrunk.
// Like a Save it is one synced transaction, which the scan of the WAL relies on.
func (c *conn) vacuum(most int64) (n int64, err error) {
	if err := c.run("BEGIN IMMEDIATE"); err != nil {
		return 0, err
	}
	free, err := c.number("PRAGMA freelist_count")
	for i, begun := int64(0), time.Now(); err == nil && i < min(most, free) &&
		(i == 0 || time.Since(begun) < stepTime); i++ {
		err = c.run("PRAGMA incremental_vacuum(1)") // which does nothing without a pointer map
	}
	if err == nil {
		n, err = c.number("PRAGMA freelist_count")
	}
	if err != nil {
		_ = c.exec("ROLLBACK") // as in save
		return 0, err
	}
	return free - n, c.run("COMMIT")
}

// copyBeside has the WAL copied into the database beside saves, and waits for that.
func (s *Store) copyBeside(ctx context.Context) error {
	var over <-chan struct{}
	err := s.betweenSaves(ctx, func() error {
		if !s.roomToCopy() {
			return errNoRoomForWAL
		}
		if s.copying == nil {
			// The next save would begin a WAL anew that is all copied, and the copy could miss its head: see copyWAL.
			if left, err := s.w.uncopied(); err != nil || !left {
				return s.failed("look at the WAL", err)
			}
			s.startCopy()
		}
		over = s.copyOver
		return nil
	})
	if err != nil || over == nil {
		return err
	}
	select {
	case <-over:
	case <-ctx.Done():
	}
	return s.betweenSaves(ctx, func() error {
		if s.copying != nil && s.copyOver == over {
			s.finishCopy(<-s.copying)
		}
		return s.settle()
	})
}

// cutWAL copies all of the WAL into the database and cuts it to nothing.
func (s *Store) cutWAL(ctx context.Context) error {
	return s.alone(ctx, func() error { return s.copyBeside(ctx) }, s.truncateWAL)
}

// truncateWAL is for a moment in which nobody reads or copies.
func (s *Store) truncateWAL() error {
	busy, err := s.copyWAL(s.w, "TRUNCATE")
	if err == nil && busy {
		return errOtherReader
	}
	if err == nil {
		err = s.disk.Sync(s.path + walSuffix)
	}
	s.urgent = false
	return s.failed("empty the WAL", err)
}

// alone runs do between two saves, while nobody reads and no checkpoint runs. Short readers are held up for that, and
// long ones are waited for. After such a wait it calls prepare again, which is to leave little work for do.
func (s *Store) alone(ctx context.Context, prepare, do func() error) error {
	defer s.gate.release()
	for prepared, done := false, false; !done; {
		if s.gate.hasLong() {
			prepared = false
			if err := s.pause(ctx, longPause); err != nil {
				return err
			}
			continue
		}
		if !prepared {
			s.gate.release()
			if err := prepare(); err != nil {
				return err
			}
			prepared = true
		}
		err := s.betweenSaves(ctx, func() (err error) {
			if s.copying == nil {
				s.gate.quiet(true, func() {
					err = do()
					done = true
				})
			} else {
				prepared = false
			}
			return err
		})
		if err == nil && !done {
			err = s.pause(ctx, stepTime/4)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pause waits, and says whether to go on.
func (s *Store) pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return s.usable()
	}
}
