package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"parley/core/raft"
	"parley/core/store"
)

const (
	purgeStepTime  = 2 * time.Millisecond // how long one purge step works before it commits
	purgeStepPages = 256                  // maximum number of pages that one purge step releases
	// maxShrinkPages is the number of released pages that triggers a checkpoint. Truncating the file takes time for
	// each page, so one checkpoint must not remove too many.
	maxShrinkPages = 2048
	longReaderPoll = 50 * time.Millisecond // interval between checks for long-running readers
)

// Purge erases deleted data from the disk. When it returns nil, no file contains any byte of a row or log entry that
// was deleted or overwritten before the call, no staged snapshot has an index below through, and the free pages have
// been returned to the file system. The copy of the database that was made before a repair (see Aside) is kept.
//
// Purge may run concurrently with all other methods, and delays a Save by at most one short step. It can be retried
// after an error. If writing to the database itself fails, the store is poisoned (unusable until it is reopened), as
// after a failed Save.
//
// Deleted cells and freed pages are zeroed by the Save that deletes them, and gaps in pages by the checkpoint
// (gap_wiper.go). Purge only has to truncate the free pages and empty the WAL, so its cost depends only on how much has
// changed.
func (s *Store) Purge(ctx context.Context, through raft.Index) error {
	s.purging.Lock()
	defer s.purging.Unlock()
	if err := cmp.Or(ctx.Err(), s.ready()); err != nil {
		return fmt.Errorf("purge the store: %w", err)
	}
	// Run every step even if an earlier one fails, because it may free the disk space that the failed step needs.
	// A failed rewrite may have been unable to remove its draft, which contains rows.
	err := cmp.Or(ending(clearDraft(s.disk, s.dir)), s.rewriteIfStale(ctx), s.releaseFreePages(ctx), s.emptyWAL(ctx),
		ending(s.purgeStage(through)), ending(s.disk.Sync(s.dir)))
	if err == nil {
		err = s.repack(ctx)
	}
	if err != nil {
		return fmt.Errorf("purge the store: %w", err)
	}
	return nil
}

var (
	errAwaitingRepair = errors.New("the database is corrupt and is waiting for a snapshot from another server")
	errNoRoomForWAL   = errors.New("the disk has no space to copy the WAL into the database: free some space")
	errOtherReader    = errors.New("another process is reading the database: close it")
	errTooLarge       = fmt.Errorf("the database is %d GiB or larger, which is too large to purge erased data from",
		int64(maxWipablePages)*usualPage>>30)
)

// betweenSaves calls do with the writing lock held, so that do can use the write connection. It fails if the store is
// poisoned or is waiting for a repair.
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
		return errAwaitingRepair
	}
	return do()
}

// poisonOnError marks the store as unusable ("poisoned") if err, an error from the write connection, is not nil.
func (s *Store) poisonOnError(doing string, err error) error {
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
	if err == nil && all >= maxWipablePages {
		return 0, 0, errTooLarge
	}
	return all, free, s.poisonOnError("count pages", err)
}

// releaseFreePages returns the pages that are currently free to the file system. It ignores pages that saves free meanwhile,
// because it might otherwise never finish.
func (s *Store) releaseFreePages(ctx context.Context) error {
	var left, uncut int64
	err := s.betweenSaves(ctx, func() (err error) { _, left, err = s.pageCounts(); return err })
	for pace := s.pace(); err == nil && left > 0; {
		err = s.betweenSaves(ctx, func() error {
			if !s.roomToCopy() {
				return errNoRoomForWAL
			}
			n, err := s.w.vacuum(min(left, purgeStepPages, 1+s.walMost()/usualPage/walSteps))
			if err != nil {
				return s.poisonOnError("give back free pages", err)
			}
			left -= n
			uncut += n
			if n == 0 {
				left = 0
				return nil // nothing was written, so don't start a checkpoint
			}
			s.unseen = 0
			s.checkpointIfDue(store.Save{})
			return nil
		})
		if err == nil {
			err = pace.rest()
		}
		if err == nil && uncut >= maxShrinkPages {
			err = s.checkpointConcurrently(ctx)
			uncut = 0
			pace = s.pace()
		}
	}
	return err
}

// vacuum moves up to most pages from the end of the database into free pages, and returns the number of pages released.
// Like a Save, it is a single synced transaction, which the WAL scan at startup relies on.
func (c *conn) vacuum(most int64) (n int64, err error) {
	if err := c.run("BEGIN IMMEDIATE"); err != nil {
		return 0, err
	}
	free, err := c.number("PRAGMA freelist_count")
	for i, begun := int64(0), time.Now(); err == nil && i < min(most, free) &&
		(i == 0 || time.Since(begun) < purgeStepTime); i++ {
		err = c.run("PRAGMA incremental_vacuum(1)") // a no-op if the database has no pointer map
	}
	if err == nil {
		n, err = c.number("PRAGMA freelist_count")
	}
	if err != nil {
		// A failed rollback is ignored, because the original error is the one to report.
		_ = c.exec("ROLLBACK")
		return 0, err
	}
	return free - n, c.run("COMMIT")
}

// checkpointConcurrently runs a checkpoint in the background, so that saves can continue, and waits for it to finish.
func (s *Store) checkpointConcurrently(ctx context.Context) error {
	var over <-chan struct{}
	err := s.betweenSaves(ctx, func() error {
		if !s.roomToCopy() {
			return errNoRoomForWAL
		}
		if s.copying == nil {
			// If the WAL is already fully checkpointed, the next save restarts it, and a concurrent checkpoint could
			// miss the new WAL header. See copyWAL.
			if left, err := s.w.uncopied(); err != nil || !left {
				return s.poisonOnError("look at the WAL", err)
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

// emptyWAL checkpoints the whole WAL and truncates it to zero bytes.
func (s *Store) emptyWAL(ctx context.Context) error {
	return s.runExclusive(ctx, func() error { return s.checkpointConcurrently(ctx) }, s.truncateWAL)
}

// truncateWAL runs a TRUNCATE checkpoint and syncs the WAL. No reader or other checkpoint may be running.
func (s *Store) truncateWAL() error {
	busy, err := s.copyWAL(s.w, "TRUNCATE")
	if err == nil && busy {
		return errOtherReader
	}
	if err == nil {
		err = s.disk.Sync(s.path + walSuffix)
	}
	s.urgent = false
	return s.poisonOnError("empty the WAL", err)
}

// runExclusive calls do between two saves, while no reader or checkpoint is running. It blocks short reads to achieve
// this, but waits for long ones to finish. It calls prepare first, and again after each such wait, so that little work
// is left for do.
func (s *Store) runExclusive(ctx context.Context, prepare, do func() error) error {
	defer s.gate.release()
	for prepared, done := false, false; !done; {
		if s.gate.hasLong() {
			prepared = false
			if err := s.pause(ctx, longReaderPoll); err != nil {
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
			err = s.pause(ctx, purgeStepTime/4)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pause sleeps for d. It returns an error if ctx is cancelled or the store has become unusable.
func (s *Store) pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return s.usable()
	}
}
