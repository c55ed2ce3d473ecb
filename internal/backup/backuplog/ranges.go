package backuplog

import (
	"cmp"
	"context"
	"slices"

	"parley/internal/backup/objstore"
)

// Range is a run of restorable points, from a full backup to the end of the segments that continue it.
type Range struct{ From, To RestorePoint }

// ListRanges returns the ranges of one server, except for abandoned branches. Unlike an Archive, it needs no key, because
// it connects the full backups in bases to the segments by log index alone. It treats the segments that end at the
// indexes in damaged, which is sorted, as missing.
func ListRanges(
	ctx context.Context, p objstore.Store, server ServerID, bases []RestorePoint, damaged []uint64,
) (ranges []Range, err error) {
	s, err := summarizeWithLister(ctx, p, server, Head{}, func(r Subfolder) (subfolderListing, error) {
		l, err := listSubfolder(ctx, p, server, r)
		l.segments = slices.DeleteFunc(l.segments, func(n listedSegment) bool {
			_, isDamaged := slices.BinarySearch(damaged, n.To.Index)
			return isDamaged
		})
		return l, err
	})
	if err != nil {
		return nil, err
	}
	bases = slices.SortedFunc(slices.Values(bases), func(a, b RestorePoint) int {
		return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Date, b.Date))
	})
	for _, tip := range s.terminalSpans() {
		t := s.chainEndingAt(tip)
		i := slices.IndexFunc(bases, func(b RestorePoint) bool { return t.covers(b.Index) && b.Index < t.End.Index })
		if i >= 0 && !t.IsAbandoned {
			ranges = append(ranges, Range{bases[i], t.End})
		}
	}
	return ranges, nil
}
