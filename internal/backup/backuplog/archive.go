package backuplog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"
	"sync"

	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/objstore"
	"parley/internal/server/logtap"
	"parley/realnet/progress"
)

// Archive reads the segments and attachments in a backup location, for one command.
type Archive struct {
	*Catalog
	ctx             context.Context
	store           objstore.Store
	keys            backupcrypt.Identities
	folderSummaries []*FolderSummary
	points          map[chainIndex]RestorePoint // the results of pointAt
}

type chainIndex struct {
	chain *Chain
	index uint64
}

// OpenArchive lists the folders of the given servers. backups are the full backups in the same location.
func OpenArchive(
	ctx context.Context, p objstore.Store, keys backupcrypt.Identities, servers []ServerID, backups []Backup,
) (*Archive, error) {
	a := &Archive{ctx: ctx, store: p, keys: keys, points: map[chainIndex]RestorePoint{}}
	for _, server := range servers {
		s, err := SummarizeFolder(ctx, p, server, Head{})
		if err != nil {
			return nil, err
		}
		a.folderSummaries = append(a.folderSummaries, s)
	}
	a.Catalog = newCatalog(backups, a.folderSummaries, a)
	return a, nil
}

// SegmentError is an error from reading a segment.
type SegmentError struct {
	Path   string // relative to the backup location
	Before uint64 // the log index before the segment
	Last   uint64 // the log index of its last entry
	Err    error
}

func (e *SegmentError) Error() string { return "segment " + e.Path + ": " + e.Err.Error() }

func (e *SegmentError) Unwrap() error { return e.Err }

// chainSegment is a segment together with its path in the backup location.
type chainSegment struct {
	listedSegment
	path string
}

// segmentsOf lists the segments of t that end after a log index and contain an entry captured at date or later.
func (a *Archive) segmentsOf(ctx context.Context, t *Chain, after uint64, date int64) iter.Seq2[chainSegment, error] {
	return func(yield func(chainSegment, error) bool) {
		for _, st := range t.spans {
			if st.To.Index <= after || st.Date < date {
				continue
			}
			l, err := listSubfolder(ctx, a.store, t.Server, st.Subfolder)
			segments, start := l.segmentsIn(st)
			if err == nil && start != st.From && start.Index > after {
				err = fmt.Errorf("the segments up to index %d have just been deleted", start.Index)
			}
			if err != nil {
				yield(chainSegment{}, err)
				return
			}
			for _, n := range segments {
				if n.To.Index > after && n.Date >= date && !yield(chainSegment{n, t.Server.path(st.Subfolder, n.String())}, nil) {
					return
				}
			}
		}
	}
}

// segmentsIn returns the segments of a span in log order, and the log entry before the first one. That entry is st.From
// unless some segments have been deleted. It follows the segments backwards, because the history in a subfolder can
// fork.
func (l subfolderListing) segmentsIn(st Span) (found []listedSegment, start Link) {
	start = st.To
	for _, n := range slices.Backward(l.segments) {
		if n.To == start && n.From.Index >= st.From.Index {
			found = append(found, n)
			start = n.From
		}
	}
	slices.Reverse(found)
	return found, start
}

func (a *Archive) read(ctx context.Context, l chainSegment) (s *segment, err error) {
	defer func() {
		if err != nil {
			err = &SegmentError{l.path, l.From.Index, l.To.Index, err}
		}
	}()
	r, err := a.store.Get(ctx, l.path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data := bytes.NewBuffer(make([]byte, 0, min(l.size, maxSegmentBytes)+bytes.MinRead))
	if _, err := data.ReadFrom(io.LimitReader(r, maxSegmentBytes)); err != nil {
		return nil, err
	}
	return decodeSegment(data.Bytes(), l.segmentName, a.keys)
}

func pointOf(e *logtap.Entry) RestorePoint {
	return RestorePoint{logtap.LinkOf(e.Index, e.Chain), e.Date}
}

func (a *Archive) pointAt(t *Chain, index uint64) (RestorePoint, error) {
	if p, isKnown := a.points[chainIndex{t, index}]; isKnown {
		return p, nil
	} else if index == t.End.Index {
		return t.End, nil
	} else if index == t.Start.Index {
		return RestorePoint{Link: t.Start}, nil // only a full backup knows its date
	}
	for l, err := range a.segmentsOf(a.ctx, t, index-1, 0) {
		p := RestorePoint{l.To, l.Date}
		if err == nil && index != l.To.Index {
			var s *segment
			if s, err = a.read(a.ctx, l); err == nil {
				p = pointOf(&s.Entries[index-l.From.Index-1])
			}
		}
		if err == nil {
			a.points[chainIndex{t, index}] = p
		}
		return p, err
	}
	return RestorePoint{}, ErrOutOfRange
}

func (a *Archive) lastPointBefore(t *Chain, base RestorePoint, date int64) (RestorePoint, error) {
	for l, err := range a.segmentsOf(a.ctx, t, base.Index, date+1) {
		if err != nil {
			return RestorePoint{}, err
		}
		s, err := a.read(a.ctx, l)
		if err != nil {
			return RestorePoint{}, err
		}
		i := slices.IndexFunc(s.Entries, func(e logtap.Entry) bool { return uint64(e.Index) > base.Index && e.Date > date })
		if i < 0 {
			continue
		}
		if before := uint64(s.Entries[i].Index) - 1; before != base.Index {
			return a.pointAt(t, before)
		}
		return base, nil
	}
	return t.End, nil
}

const (
	// fetchSlots limits the segments that are being downloaded or wait to be applied. A segment takes one slot, plus
	// one for each slotBytes, which bounds their memory.
	fetchSlots = 64
	slotBytes  = 128 << 10
)

// fetchSegments downloads the segments of a route in parallel, and calls use with each in log order.
func (a *Archive) fetchSegments(route RestorePath, use func(*segment) error) error {
	type download struct {
		done    chan struct{}
		slots   int
		segment *segment
		err     error
	}
	var downloads sync.WaitGroup
	defer downloads.Wait()
	ctx, cancel := context.WithCancel(a.ctx)
	defer cancel()
	var window []*download
	used := 0
	shrinkTo := func(slots int) error {
		for ; used > slots; window = window[1:] {
			d := window[0]
			<-d.done
			if d.err != nil {
				return d.err
			}
			if err := use(d.segment); err != nil {
				return err
			}
			used -= d.slots
			d.segment = nil
		}
		return nil
	}
	for l, err := range a.segmentsOf(ctx, route.Chain, route.Base.Index, 0) {
		d := &download{done: make(chan struct{}), slots: int(min(1+l.size/slotBytes, fetchSlots))}
		if err := cmp.Or(err, shrinkTo(fetchSlots-d.slots)); err != nil {
			return err
		}
		window = append(window, d)
		used += d.slots
		downloads.Go(func() {
			defer close(d.done)
			d.segment, d.err = a.read(ctx, l)
		})
		if l.To.Index >= route.To.Index {
			break
		}
	}
	return shrinkTo(0)
}

// Attachments returns sources for the attachments that any server of a cluster has uploaded. Different branches can use
// the same ID for different files, so the first source has the first copy of each ID, the second source has the second
// copy, and so on.
func (a *Archive) Attachments(name, cluster string, files []chat.File) (backupfiles.Sources, error) {
	copies, isMissing, err := a.findAttachments(cluster, files)
	if err != nil {
		return nil, err
	}
	most := 0
	for _, paths := range copies {
		most = max(most, len(paths))
	}
	var sources backupfiles.Sources
	for rank := range most {
		get := func(ctx context.Context, f chat.File) (io.ReadCloser, error) {
			if rank >= len(copies[f.ID]) {
				return nil, fs.ErrNotExist
			}
			return a.openAttachment(ctx, copies[f.ID][rank])
		}
		sources = append(sources, backupfiles.Source{Name: name, Get: get})
	}
	explain := func(_ context.Context, f chat.File) (io.ReadCloser, error) {
		if isMissing[f.ID] {
			return nil, errors.New("the server could not read it, or deleted it before it was copied")
		}
		return nil, fs.ErrNotExist
	}
	return append(sources, backupfiles.Source{Name: name, Get: explain}), nil
}

func (a *Archive) findAttachments(
	cluster string, files []chat.File,
) (copies map[chat.FileID][]string, isMissing map[chat.FileID]bool, err error) {
	copies = map[chat.FileID][]string{}
	isMissing = map[chat.FileID]bool{}
	for _, f := range files {
		copies[f.ID] = nil
	}
	defer progress.From(a.ctx).Start("finding the attachments", 0, progress.Items)()
	for _, s := range a.folderSummaries {
		if len(files) == 0 || s.Server.Cluster() != cluster {
			continue
		}
		for _, r := range s.Subfolders {
			l, err := listSubfolder(a.ctx, a.store, s.Server, r.Subfolder)
			if err != nil {
				return nil, nil, err
			}
			for _, n := range l.attachments {
				if paths, isWanted := copies[n.ID]; isWanted && n.IsMissing {
					isMissing[n.ID] = true
				} else if isWanted {
					copies[n.ID] = append(paths, s.Server.path(r.Subfolder, n.String()))
				}
			}
		}
	}
	return copies, isMissing, nil
}

func (a *Archive) openAttachment(ctx context.Context, path string) (io.ReadCloser, error) {
	raw, err := a.store.Get(ctx, path)
	if err != nil {
		return nil, err
	}
	plain, err := a.keys.Decrypt(raw)
	if err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, raw}, nil
}
