package sqlite

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"parley/core/row"
)

// SQLite frees a page only when less than a third of it is used. Rows that are blanked, or deleted between other rows,
// therefore leave free space inside pages, which new messages never fill. A purge reclaims that space by rewriting the
// database once saves have deleted a quarter of its size. This keeps the work proportional to the amount deleted.

const (
	repackGainDivisor = 4       // a rewrite must reclaim at least 1/4 of the database
	maxRepackBytes    = 1 << 30 // rewriting a larger database would delay the next purge for too long
	sampledPages      = 256
)

// weight estimates the size of a row in bytes.
func weight(r row.Row) (n int64) {
	for _, v := range r.Values {
		n += 4 + int64(len(v.Str))
	}
	return n
}

// repack rewrites the database if that would reclaim enough space and the disk has room for the copy. The caller must
// have just emptied the WAL.
func (s *Store) repack(ctx context.Context) error {
	var pages int64
	err := s.betweenSaves(ctx, func() error {
		all, _, err := s.pageCounts()
		if size := all * usualPage; s.wiped && s.w.shed >= max(size/repackGainDivisor, 2*s.walLimit) && size <= maxRepackBytes &&
			s.checkRewriteSpace(size) == nil {
			pages = all
		}
		return err
	})
	if err != nil || pages == 0 {
		return err
	}
	sparse := s.isSparse(pages)
	err = s.betweenSaves(ctx, func() error {
		s.w.shed = 0
		if sparse {
			s.changes = &changes{}
		}
		return nil
	})
	if err != nil || !sparse {
		return err
	}
	// errSnapshotInstalled is harmless here: a snapshot was installed meanwhile, and that packs the rows anyway.
	if err := s.rewrite(ctx); err != nil && !errors.Is(err, errSnapshotInstalled) {
		return fmt.Errorf("copy the database into a smaller file: %w", endingInUse(err))
	}
	return nil
}

// isSparse reports whether a database with the given number of pages has enough unused space inside them to justify a
// rewrite, judging by sampledPages evenly spaced pages. It doesn't if whole pages were freed and reused, as happens
// with retention. isSparse may run concurrently with a checkpoint, because a torn or unreadable page only makes the
// estimate less accurate.
func (s *Store) isSparse(pages int64) bool {
	b := make([]byte, usualPage)
	empty := 0
	for i := range int64(sampledPages) {
		page := uint32(1 + i*pages/sampledPages)
		if n, _ := s.pages.ReadAt(b, int64(page-1)*usualPage); n == len(b) && page > 1 && pointerMapPageOf(page) != page {
			empty += unusedBytes(page, b)
		}
	}
	return empty >= sampledPages*usualPage/repackGainDivisor
}

// unusedBytes returns the size of the gap and the freeblocks of a B-tree page. It can't be used for page 1.
func unusedBytes(page uint32, b []byte) int {
	gap := unusedGapOf(page, b)
	if gap == nil {
		return 0
	}
	n := len(gap)
	for at, last := int(binary.BigEndian.Uint16(b[1:])), 0; at > last && at+fewestEach <= len(b); {
		n += int(binary.BigEndian.Uint16(b[at+2:]))
		last = at
		at = int(binary.BigEndian.Uint16(b[at:]))
	}
	return min(n, len(b))
}
