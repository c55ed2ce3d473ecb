package sqlite

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"parley/core/row"
)

// SQLite frees a page only when less than a third of it is used. So rows that were blanked, or deleted between others,
// leave space inside pages, which new messages never fill. A purge gets that space back by a rewrite, once saves have
// shed a quarter of the database. That keeps the work in proportion to what was deleted.

const (
	shedPart     = 4       // a rewrite must gain this part of the database
	repackMost   = 1 << 30 // bytes: to rewrite more would hold up the next purge for too long
	sampledPages = 256
)

// weight is roughly how many bytes a row takes.
func weight(r row.Row) (n int64) {
	for _, v := range r.Values {
		n += 4 + int64(len(v.Str))
	}
	return n
}

// repack rewrites the database if that gains much, and there is room. The WAL was just emptied.
func (s *Store) repack(ctx context.Context) error {
	var pages int64
	err := s.betweenSaves(ctx, func() error {
		all, _, err := s.pageCounts()
		if size := all * usualPage; s.wiped && s.w.shed >= max(size/shedPart, 2*s.walLimit) && size <= repackMost &&
			s.roomToRewrite(size) == nil {
			pages = all
		}
		return err
	})
	if err != nil || pages == 0 {
		return err
	}
	sparse := s.sparse(pages)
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
	if err := s.rewrite(ctx); err != nil && !errors.Is(err, errInstalled) { // a snapshot's rows are packed anyway
		return fmt.Errorf("copy the database into a smaller file: %w", endingInUse(err))
	}
	return nil
}

// sparse says whether a sample of the first pages is empty enough. It is not where whole pages were freed and used
// again, as with retention. It reads beside checkpoints: a torn page, or one that cannot be read, only makes the
// estimate worse.
func (s *Store) sparse(pages int64) bool {
	b := make([]byte, usualPage)
	empty := 0
	for i := range int64(sampledPages) {
		page := uint32(1 + i*pages/sampledPages)
		if n, _ := s.pages.ReadAt(b, int64(page-1)*usualPage); n == len(b) && page > 1 && mapPageOf(page) != page {
			empty += unusedIn(page, b)
		}
	}
	return empty >= sampledPages*usualPage/shedPart
}

// unusedIn counts the bytes in the gap and the free blocks of a page of a tree, which is not the first.
func unusedIn(page uint32, b []byte) int {
	gap := gapOf(page, b)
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
