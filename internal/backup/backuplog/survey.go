package backuplog

import (
	"cmp"
	"context"
	"math"
	"slices"

	"parley/internal/backup/objstore"
)

// Survey summarises a server's folder. Its size depends on the number of runs, and not on the number of segments.
type Survey struct {
	Owner     Owner
	Runs      []RunSummary // in ascending order
	Stretches []Stretch
}

// RunSummary describes the objects in a run.
type RunSummary struct {
	Run
	Lowest  uint64 // the lowest log index at which an object can be pruned
	markers []marker
}

// Stretch is a sequence of connected segments in one run. Stretches are the edges of a graph whose nodes are links, so
// a stretch ends wherever another one could connect.
type Stretch struct {
	Run         Run
	From, To    Link
	Date        int64 // the latest capture date
	IsAbandoned bool
}

// Owners lists the servers that have a folder.
func Owners(ctx context.Context, p objstore.Place) (owners []Owner, err error) {
	entries, err := p.List(ctx, FolderName)
	for _, e := range entries {
		if e.Folder && ownerPattern.MatchString(e.Name) {
			owners = append(owners, Owner(e.Name))
		}
	}
	return owners, err
}

// TakeSurvey lists a server's folder, one run at a time. It ignores the segments that the head's series uploads
// meanwhile, of which a listing could miss some.
func TakeSurvey(ctx context.Context, p objstore.Place, owner Owner, head Head) (*Survey, error) {
	runs, err := listRuns(ctx, p, owner)
	if err != nil {
		return nil, err
	}
	joints := map[uint64]bool{head.Link.Index: true}
	for _, r := range runs {
		joints[r.After] = true
	}
	s := &Survey{Owner: owner}
	for _, r := range runs {
		l, err := listRun(ctx, p, owner, r)
		if err != nil {
			return nil, err
		}
		if r.Series == head.Series {
			l.segments = slices.DeleteFunc(l.segments, func(n listedSegment) bool { return n.To.Index > head.Link.Index })
		}
		s.add(r, l, joints)
	}
	return s, nil
}

func (s *Survey) add(r Run, l runListing, joints map[uint64]bool) {
	summary := RunSummary{Run: r, Lowest: math.MaxUint64, markers: l.markers}
	for _, o := range l.objects {
		summary.Lowest = min(summary.Lowest, o.index)
	}
	if len(l.objects) == 0 {
		summary.Lowest = 0
	}
	s.Runs = append(s.Runs, summary)
	// A run forks if a snapshot of the server's memory is resumed.
	successors := map[Link]int{}
	for _, n := range l.segments {
		successors[n.From]++
	}
	abandoned := l.abandoned()
	var last *Stretch
	for _, n := range l.segments {
		isAbandoned := abandoned[n.segmentName]
		isJoint := joints[n.From.Index] || successors[n.From] > 1
		if last == nil || last.To != n.From || isJoint || last.IsAbandoned != isAbandoned {
			s.Stretches = append(s.Stretches, Stretch{Run: r, From: n.From, IsAbandoned: isAbandoned})
			last = &s.Stretches[len(s.Stretches)-1]
		}
		last.To = n.To
		last.Date = max(last.Date, n.Date)
	}
}

// tips returns the stretches that no other one continues.
func (s *Survey) tips() []Stretch {
	isContinued := map[Link]bool{}
	for _, st := range s.Stretches {
		isContinued[st.From] = true
	}
	return slices.DeleteFunc(slices.Clone(s.Stretches), func(st Stretch) bool { return isContinued[st.To] })
}

// ancestors returns the stretches that lead to end, last first, and the lowest log index that they connect to it.
func (s *Survey) ancestors(end Link) (found []Stretch, start uint64) {
	byEnd := slices.SortedStableFunc(slices.Values(s.Stretches), func(a, b Stretch) int {
		return cmp.Or(cmp.Compare(b.To.Index, a.To.Index), cmp.Compare(a.From.Index, b.From.Index))
	})
	isReached := map[Link]bool{end: true}
	start = end.Index
	for _, st := range byEnd {
		if isReached[st.To] {
			isReached[st.From] = true
			found = append(found, st)
			start = min(start, st.From.Index)
		}
	}
	return found, start
}

func listRuns(ctx context.Context, p objstore.Place, owner Owner) (runs []Run, err error) {
	entries, err := p.List(ctx, owner.Folder())
	for _, e := range entries {
		if r, ok := parseRun(e.Name); ok && e.Folder {
			runs = append(runs, r)
		}
	}
	slices.SortFunc(runs, compareRuns)
	return runs, err
}

// runListing is the contents of a run. It omits files that Parley didn't write.
type runListing struct {
	segments    []listedSegment // in log order
	attachments []attachmentName
	objects     []listedObject // segments, attachments and their unfinished copies, in log order
	markers     []marker
}

// abandoned returns the segments that the markers cover.
func (l runListing) abandoned() map[segmentName]bool {
	covered := map[segmentName]bool{}
	for _, m := range l.markers {
		isReached := map[Link]bool{m.To: true}
		for _, n := range slices.Backward(l.segments) {
			if isReached[n.To] && n.From.Index >= m.After {
				isReached[n.From] = true
				covered[n.segmentName] = true
			}
		}
	}
	return covered
}

type listedSegment struct {
	segmentName
	size int64
}

type listedObject struct {
	name  string
	index uint64 // a full backup at this log index makes the object unnecessary for later points
}

func listRun(ctx context.Context, p objstore.Place, owner Owner, r Run) (l runListing, err error) {
	entries, err := p.List(ctx, owner.path(r, ""))
	for _, e := range entries {
		name, isDraft := objstore.Draft(e.Name)
		if !isDraft {
			name = e.Name
		}
		if n, ok := parseSegmentName(name); ok {
			l.objects = append(l.objects, listedObject{e.Name, n.To.Index})
			if !isDraft {
				l.segments = append(l.segments, listedSegment{n, e.Size})
			}
		} else if n, ok := parseAttachmentName(name); ok {
			l.objects = append(l.objects, listedObject{e.Name, n.Index})
			if !isDraft {
				l.attachments = append(l.attachments, n)
			}
		} else if m, ok := parseMarker(e.Name); ok {
			l.markers = append(l.markers, m)
		}
	}
	slices.SortFunc(l.segments, func(a, b listedSegment) int { return cmp.Compare(a.To.Index, b.To.Index) })
	slices.SortFunc(l.objects, func(a, b listedObject) int { return cmp.Compare(a.index, b.index) })
	return l, err
}
