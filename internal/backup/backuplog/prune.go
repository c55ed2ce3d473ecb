package backuplog

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"

	"parley/internal/backup/objstore"
)

// A segment is needed while a full backup exists from which it can be reached. A server has no key, so it can't tell
// whether a full backup belongs to a branch. It assumes that every backup in the branch's range of log indexes does,
// which can only keep too much.
//
// The live branch is the one that ends at the server's head. Any other branch either ended before the live one began,
// at a gap, or was abandoned by a rollback. An abandoned branch may be the only copy of acknowledged messages, so it is
// marked and kept, with its full backups, until an operator deletes it.

// BaseBackup is one of the server's own full backups, from which its segments can be replayed.
type BaseBackup struct {
	Name   string
	Index  uint64 // 0 if it is unknown, which prevents all pruning
	IsKept bool   // it is never pruned, because it predates a rollback
}

// PrunePlan lists what a server should delete, keep and mark as abandoned in its folder.
type PrunePlan struct {
	// Start is the lowest log index from which the segments continue without a gap to the latest upload. The server
	// needs a full backup at that index or later.
	Start uint64
	// Pinned names the full backups that abandoned branches need.
	Pinned []string
	// Needed names the first full backup of each branch that is not abandoned. No other backup can replace it, because
	// a gap precedes the branch.
	Needed []string

	deleteThrough map[Subfolder]uint64              // the objects of a subfolder are deleted up to this log index
	markers       map[Subfolder][]abandonmentMarker // the markers that each subfolder should have
}

// PlanPruning decides what to delete from a server's folder, and which segments are abandoned.
func PlanPruning(s *FolderSummary, head Head, bases []BaseBackup) PrunePlan {
	p := PrunePlan{deleteThrough: map[Subfolder]uint64{}}
	bases = slices.SortedFunc(slices.Values(bases), func(a, b BaseBackup) int { return cmp.Compare(a.Index, b.Index) })
	regular := slices.DeleteFunc(slices.Clone(bases), func(b BaseBackup) bool { return b.IsKept })
	isLive := p.keepLiveBranch(s, head, regular)
	wasMarked := s.abandonedSpans(isLive)
	marked := maps.Clone(wasMarked)
	abandonedFloors := map[Link]uint64{} // keyed by the branch's last entry
	for _, tip := range s.terminalSpans() {
		if isLive[tip] {
			continue
		}
		isAbandoned := wasMarked[tip] || (head != Head{} && tip.To.Index > p.Start)
		branch, start := s.spansLeadingTo(tip.To)
		base, hasBase := firstBackupInRange(regular, start, tip.To.Index)
		floor := base.Index
		if isAbandoned {
			floor = p.pinBackupsOfBranch(bases, start, tip.To.Index)
			abandonedFloors[tip.To] = floor
		} else if hasBase {
			p.Needed = append(p.Needed, base.Name)
		}
		for _, st := range branch {
			lowerFloor(p.deleteThrough, st.Subfolder, floor)
			if isAbandoned && !wasMarked[tip] && !isLive[st] {
				marked[st] = true
			}
		}
	}
	p.markers = s.markersFor(marked)
	if len(regular) > 0 {
		p.keepStrayAttachments(s, regular[0], abandonedFloors)
	}
	if len(bases) > 0 && bases[0].Index == 0 {
		clear(p.deleteThrough)
	}
	return p
}

// keepStrayAttachments decides how far to prune the subfolders that have no segments. Such a subfolder may still hold
// attachments whose log entries are in a later subfolder. The oldest full backup may need them, and so may an abandoned
// branch that ends after them.
func (p *PrunePlan) keepStrayAttachments(s *FolderSummary, oldest BaseBackup, abandonedFloors map[Link]uint64) {
	for _, r := range s.Subfolders {
		if _, hasFloor := p.deleteThrough[r.Subfolder]; hasFloor {
			continue
		}
		p.deleteThrough[r.Subfolder] = oldest.Index
		for end, floor := range abandonedFloors {
			if r.Lowest <= end.Index {
				lowerFloor(p.deleteThrough, r.Subfolder, floor)
			}
		}
	}
}

// abandonedSpans returns the spans that are marked as abandoned or continue a marked span, except for those on the live
// branch. The folder summary omits segments of the current series that are ahead of the last upload, so those are
// marked by a later call.
func (s *FolderSummary) abandonedSpans(isLive map[Span]bool) map[Span]bool {
	marked := map[Span]bool{}
	isMarkedEnd := map[Link]bool{}
	for _, st := range s.Spans {
		if !isLive[st] && (st.IsAbandoned || isMarkedEnd[st.From]) {
			marked[st] = true
			isMarkedEnd[st.To] = true
		}
	}
	return marked
}

// markersFor returns a marker for each sequence of connected, marked spans in a subfolder.
func (s *FolderSummary) markersFor(marked map[Span]bool) map[Subfolder][]abandonmentMarker {
	markers := map[Subfolder][]abandonmentMarker{}
	for _, st := range s.Spans {
		if !marked[st] {
			continue
		}
		if i := slices.IndexFunc(markers[st.Subfolder], func(m abandonmentMarker) bool { return m.To == st.From }); i >= 0 {
			markers[st.Subfolder][i].To = st.To
		} else {
			markers[st.Subfolder] = append(markers[st.Subfolder], abandonmentMarker{st.From.Index, st.To})
		}
	}
	return markers
}

// keepLiveBranch sets p.Start, decides how far to prune the live branch, and returns that branch's spans. If the branch
// has no full backup yet, nothing of it is pruned.
func (p *PrunePlan) keepLiveBranch(s *FolderSummary, head Head, regular []BaseBackup) map[Span]bool {
	isLive := map[Span]bool{}
	if head.Series == "" {
		p.Start = head.Link.Index // continuous backup is off, possibly because of a rollback
		return isLive
	}
	branch, start := s.spansLeadingTo(head.Link)
	p.Start = start
	floor := start
	if base, found := firstBackupInRange(regular, start, math.MaxUint64); found {
		floor = base.Index
		p.Needed = append(p.Needed, base.Name)
	}
	for _, st := range branch {
		isLive[st] = true
		lowerFloor(p.deleteThrough, st.Subfolder, floor)
	}
	for _, r := range s.Subfolders {
		if r.Series == head.Series {
			lowerFloor(p.deleteThrough, r.Subfolder, floor)
		}
	}
	return isLive
}

// pinBackupsOfBranch protects every full backup in the index range of an abandoned branch, because any of them could be
// the branch's only one. It returns the log index up to which the branch may be pruned. While a backup remains, the
// last segment is kept, because its name gives the range.
func (p *PrunePlan) pinBackupsOfBranch(bases []BaseBackup, start, end uint64) (floor uint64) {
	first, found := firstBackupInRange(bases, start, end+1)
	if !found {
		return end
	}
	for _, b := range bases {
		if start <= b.Index && b.Index <= end && !b.IsKept {
			p.Pinned = append(p.Pinned, b.Name)
		}
	}
	return min(first.Index, end-1)
}

// firstBackupInRange returns the first of the sorted backups with an index in [start, end). If there is none, the
// result has only the index end.
func firstBackupInRange(sorted []BaseBackup, start, end uint64) (b BaseBackup, found bool) {
	for _, b := range sorted {
		if start <= b.Index && b.Index < end {
			return b, true
		}
	}
	return BaseBackup{Index: end}, false
}

func lowerFloor(values map[Subfolder]uint64, r Subfolder, to uint64) {
	if old, exists := values[r]; !exists || to < old {
		values[r] = to
	}
}

// Apply writes the markers and then deletes the objects. It is safe to interrupt at any point.
func (p PrunePlan) Apply(ctx context.Context, dest objstore.Store, s *FolderSummary) error {
	for i, r := range s.Subfolders {
		if err := setMarkers(ctx, dest, s.Server, r, p.markers[r.Subfolder]); err != nil {
			return err
		}
		s.Subfolders[i].markers = p.markers[r.Subfolder]
	}
	for i, r := range s.Subfolders {
		if floor, has := p.deleteThrough[r.Subfolder]; has && r.Lowest <= floor {
			isEmpty, err := removeObjects(ctx, dest, s.Server, r.Subfolder, func(o listedObject) bool { return o.index <= floor })
			if err != nil {
				return err
			}
			if isEmpty {
				s.Subfolders[i].markers = nil
			}
		}
	}
	return nil
}

// setMarkers replaces the markers of a subfolder. It writes the new ones first, so that a crash leaves nothing
// unmarked.
func setMarkers(ctx context.Context, p objstore.Store, server ServerID, r SubfolderSummary,
	want []abandonmentMarker) (err error) {
	for _, m := range want {
		if err == nil && !slices.Contains(r.markers, m) {
			err = p.Put(ctx, server.path(r.Subfolder, m.String()), 0, strings.NewReader(""))
		}
	}
	for _, m := range r.markers {
		if err == nil && !slices.Contains(want, m) {
			err = p.Remove(ctx, server.path(r.Subfolder, m.String()))
		}
	}
	return err
}

// removeObjects deletes the chosen objects of a subfolder in log order, and then the subfolder if it is empty.
func removeObjects(
	ctx context.Context, p objstore.Store, server ServerID, r Subfolder, isChosen func(listedObject) bool,
) (isEmpty bool, err error) {
	l, err := listSubfolder(ctx, p, server, r)
	if err != nil {
		return false, err
	}
	var names []string
	for _, o := range l.objects {
		if isChosen(o) {
			names = append(names, o.name)
		}
	}
	if err := removeAll(ctx, p, server, r, names); err != nil || len(names) < len(l.objects) {
		return false, err
	}
	if err := setMarkers(ctx, p, server, SubfolderSummary{Subfolder: r, markers: l.markers}, nil); err != nil {
		return false, err
	}
	if p.Traits().Directory != "" {
		// Remove the directories, which fails harmlessly unless they are empty.
		_ = p.Remove(ctx, server.path(r, ""))
		_ = p.Remove(ctx, server.Folder())
	}
	return true, nil
}

// removeAll deletes objects in parallel, because a day has thousands of segments.
func removeAll(ctx context.Context, p objstore.Store, server ServerID, r Subfolder, names []string) error {
	return objstore.ForEach(ctx, names, func(name string) error { return p.Remove(ctx, server.path(r, name)) })
}

// HasAbandoned reports whether any segments are marked as abandoned.
func (s *FolderSummary) HasAbandoned() bool {
	return slices.ContainsFunc(s.Subfolders, func(r SubfolderSummary) bool { return len(r.markers) > 0 })
}

// DeleteAbandoned deletes the segments that are marked as abandoned, and the attachments that only they can need. It
// leaves the attachments of a subfolder without segments to pruning, because the subfolder may be the start of a live
// branch.
func DeleteAbandoned(ctx context.Context, p objstore.Store, s *FolderSummary) error {
	for _, r := range s.Subfolders {
		if len(r.markers) == 0 {
			continue
		}
		l, err := listSubfolder(ctx, p, s.Server, r.Subfolder)
		if err != nil {
			return err
		}
		abandoned := l.abandonedSegments()
		// An attachment's name doesn't show its branch, so those of a forked series are left to pruning.
		unforked := slices.DeleteFunc(l.markers, func(m abandonmentMarker) bool { return s.continuesAfter(r.Series, m.After) })
		isChosen := func(o listedObject) bool {
			if n, isSegment := parseSegmentName(o.name); isSegment {
				return abandoned[n]
			}
			return slices.ContainsFunc(unforked,
				func(m abandonmentMarker) bool { return m.After < o.index && o.index <= m.To.Index })
		}
		if _, err := removeObjects(ctx, p, s.Server, r.Subfolder, isChosen); err != nil {
			return err
		}
		if err := setMarkers(ctx, p, s.Server, r, nil); err != nil {
			return err
		}
	}
	return nil
}

// continuesAfter reports whether a series has entries after a log index that are not abandoned.
func (s *FolderSummary) continuesAfter(series string, index uint64) bool {
	return slices.ContainsFunc(s.Spans, func(st Span) bool {
		return st.Subfolder.Series == series && st.To.Index > index && !st.IsAbandoned
	})
}

// DeleteAll deletes all of a server's segments and attachments.
func DeleteAll(ctx context.Context, p objstore.Store, server ServerID) error {
	subfolders, err := listSubfolders(ctx, p, server)
	for i := 0; i < len(subfolders) && err == nil; i++ {
		_, err = removeObjects(ctx, p, server, subfolders[i], func(listedObject) bool { return true })
	}
	return err
}
