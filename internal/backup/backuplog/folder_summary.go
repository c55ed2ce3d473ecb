package backuplog

import (
	"cmp"
	"context"
	"math"
	"slices"

	"parley/internal/backup/objstore"
)

// FolderSummary summarises a server's folder. Its size depends on the number of subfolders, and not on the number of segments.
type FolderSummary struct {
	Server     ServerID
	Subfolders []SubfolderSummary // in ascending order
	Spans      []Span
}

// SubfolderSummary describes the objects in a subfolder.
type SubfolderSummary struct {
	Subfolder
	Lowest  uint64 // the lowest log index at which an object can be pruned
	markers []abandonmentMarker
}

// Span is a sequence of connected segments in one subfolder. Spans form a graph of the server's histories, so a span
// ends at every log entry where another span could start.
type Span struct {
	Subfolder   Subfolder
	From, To    Link
	Date        int64 // the latest capture date
	IsAbandoned bool
}

// Servers lists the servers that have a folder.
func Servers(ctx context.Context, p objstore.Store) (servers []ServerID, err error) {
	entries, err := p.List(ctx, FolderName)
	for _, e := range entries {
		if e.Folder && serverPattern.MatchString(e.Name) {
			servers = append(servers, ServerID(e.Name))
		}
	}
	return servers, err
}

// SummarizeFolder lists a server's folder, one subfolder at a time. It ignores segments of the current series that are
// newer than head, because a listing could miss some of those while they are being uploaded.
func SummarizeFolder(ctx context.Context, p objstore.Store, server ServerID, head Head) (*FolderSummary, error) {
	return summarizeWithLister(ctx, p, server, head, func(r Subfolder) (subfolderListing, error) {
		return listSubfolder(ctx, p, server, r)
	})
}

func summarizeWithLister(
	ctx context.Context, p objstore.Store, server ServerID, head Head, list func(Subfolder) (subfolderListing, error),
) (*FolderSummary, error) {
	subfolders, err := listSubfolders(ctx, p, server)
	if err != nil {
		return nil, err
	}
	joints := map[uint64]bool{head.Link.Index: true}
	for _, r := range subfolders {
		joints[r.After] = true
	}
	s := &FolderSummary{Server: server}
	for _, r := range subfolders {
		l, err := list(r)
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

func (s *FolderSummary) add(r Subfolder, l subfolderListing, joints map[uint64]bool) {
	summary := SubfolderSummary{Subfolder: r, Lowest: math.MaxUint64, markers: l.markers}
	for _, o := range l.objects {
		summary.Lowest = min(summary.Lowest, o.index)
	}
	if len(l.objects) == 0 {
		summary.Lowest = 0
	}
	s.Subfolders = append(s.Subfolders, summary)
	// The history in a subfolder can fork, for example if a virtual machine is resumed from a memory snapshot.
	successors := map[Link]int{}
	for _, n := range l.segments {
		successors[n.From]++
	}
	abandoned := l.abandonedSegments()
	var last *Span
	for _, n := range l.segments {
		isAbandoned := abandoned[n.segmentName]
		isJoint := joints[n.From.Index] || successors[n.From] > 1
		if last == nil || last.To != n.From || isJoint || last.IsAbandoned != isAbandoned {
			s.Spans = append(s.Spans, Span{Subfolder: r, From: n.From, IsAbandoned: isAbandoned})
			last = &s.Spans[len(s.Spans)-1]
		}
		last.To = n.To
		last.Date = max(last.Date, n.Date)
	}
}

// terminalSpans returns the spans that no other one continues.
func (s *FolderSummary) terminalSpans() []Span {
	isContinued := map[Link]bool{}
	for _, st := range s.Spans {
		isContinued[st.From] = true
	}
	return slices.DeleteFunc(slices.Clone(s.Spans), func(st Span) bool { return isContinued[st.To] })
}

// spansLeadingTo returns the spans that lead to end, last first, and the lowest log index that they connect to it.
func (s *FolderSummary) spansLeadingTo(end Link) (found []Span, start uint64) {
	byEnd := slices.SortedStableFunc(slices.Values(s.Spans), func(a, b Span) int {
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

func listSubfolders(ctx context.Context, p objstore.Store, server ServerID) (subfolders []Subfolder, err error) {
	entries, err := p.List(ctx, server.Folder())
	for _, e := range entries {
		if r, ok := parseSubfolder(e.Name); ok && e.Folder {
			subfolders = append(subfolders, r)
		}
	}
	slices.SortFunc(subfolders, compareSubfolders)
	return subfolders, err
}

// subfolderListing is the contents of a subfolder. It omits files that Parley didn't write.
type subfolderListing struct {
	segments    []listedSegment // in log order
	attachments []attachmentName
	objects     []listedObject // segments, attachments and their unfinished copies, in log order
	markers     []abandonmentMarker
	entries     []objstore.Entry // of the segments and attachments
}

// abandonedSegments returns the segments that the markers cover.
func (l subfolderListing) abandonedSegments() map[segmentName]bool {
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
	index uint64 // a full backup at this log index supersedes the object
}

func listSubfolder(ctx context.Context, p objstore.Store, server ServerID, r Subfolder) (l subfolderListing, err error) {
	entries, err := p.List(ctx, server.path(r, ""))
	for _, e := range entries {
		name, isDraft := objstore.ParseTempName(e.Name)
		if !isDraft {
			name = e.Name
		}
		if n, ok := parseSegmentName(name); ok {
			l.objects = append(l.objects, listedObject{e.Name, n.To.Index})
			if !isDraft {
				l.segments = append(l.segments, listedSegment{n, e.Size})
				l.entries = append(l.entries, e)
			}
		} else if n, ok := parseAttachmentName(name); ok {
			l.objects = append(l.objects, listedObject{e.Name, n.Index})
			if !isDraft {
				l.attachments = append(l.attachments, n)
				l.entries = append(l.entries, e)
			}
		} else if m, ok := parseAbandonmentMarker(e.Name); ok {
			l.markers = append(l.markers, m)
		}
	}
	slices.SortFunc(l.segments, func(a, b listedSegment) int { return cmp.Compare(a.To.Index, b.To.Index) })
	slices.SortFunc(l.objects, func(a, b listedObject) int { return cmp.Compare(a.index, b.index) })
	return l, err
}
