package backuplog

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/backup/objstore"
	"parley/internal/sys/disk"
)

// UnshippedSpool is what a stopped server had not uploaded. If its store became corrupt during an outage of the backup
// location, that is the only copy of the latest changes.
type UnshippedSpool struct {
	Last   uint64 // the highest log index in the segments; 0 if there are none
	Series string // the series of the last segment

	files map[string]spooledFile // by their path in a backup location
}

type spooledFile struct {
	path string
	size int64
}

// ReadUnshipped lists the spools in the given directories. A directory may have none.
func ReadUnshipped(dirs ...string) (u UnshippedSpool, err error) {
	u.files = map[string]spooledFile{}
	for _, dir := range dirs {
		root := filepath.Join(dir, SpoolName)
		servers, err := os.ReadDir(root)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return u, err
		}
		for _, e := range servers {
			if !serverPattern.MatchString(e.Name()) {
				continue
			}
			segments, attachments := queuesOf(disk.System{}, root, ServerID(e.Name()))
			if err := errors.Join(u.add(ServerID(e.Name()), segments), u.add(ServerID(e.Name()), attachments)); err != nil {
				return u, err
			}
		}
	}
	return u, nil
}

// HasFinished reports whether a running server has made its last upload after continuous backup was turned off.
func HasFinished(dataDir string, server ServerID) bool {
	segments, attachments := queuesOf(disk.System{}, filepath.Join(dataDir, SpoolName), server)
	// Check the timestamp file first, because it is removed only after its segment is in the queue.
	stamps, _ := segments.disk.Names(filepath.Dir(segments.dir)) // the server may have no spool
	hasItems := func(q *spoolQueue) bool {
		items, err := q.list()
		return err != nil || len(items) > 0
	}
	isUnsealed := func(name string) bool { return strings.HasPrefix(name, unsealedPrefix) }
	return !slices.ContainsFunc(stamps, isUnsealed) && !hasItems(segments) && !hasItems(attachments)
}

func (u *UnshippedSpool) add(server ServerID, q *spoolQueue) error {
	items, err := q.list()
	for _, it := range items {
		if it.State != ready {
			continue
		}
		u.files[server.path(it.Subfolder, it.Object)] = spooledFile{q.path(it), it.Size}
		if n, isSegment := parseSegmentName(it.Object); isSegment && n.To.Index > u.Last {
			u.Last = n.To.Index
			u.Series = it.Subfolder.Series
		}
	}
	return err
}

// AddTo returns a read-only view of a backup location that also contains the spooled objects, as if they had been
// uploaded.
func (u UnshippedSpool) AddTo(p objstore.Store) objstore.Store { return storeWithSpool{p, u.files} }

type storeWithSpool struct {
	objstore.Store
	files map[string]spooledFile
}

func (p storeWithSpool) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := p.Store.Get(ctx, name)
	if f, isSpooled := p.files[name]; isSpooled && errors.Is(err, fs.ErrNotExist) {
		return os.Open(f.path)
	}
	return r, err
}

func (p storeWithSpool) List(ctx context.Context, folder string) ([]objstore.Entry, error) {
	entries, err := p.Store.List(ctx, folder)
	for path, f := range p.files {
		rest, isInside := strings.CutPrefix(path, folder+"/")
		name, _, isFolder := strings.Cut(rest, "/")
		if isInside && !slices.ContainsFunc(entries, func(e objstore.Entry) bool { return e.Name == name }) {
			entries = append(entries, objstore.Entry{Name: name, Size: f.size, Folder: isFolder})
		}
	}
	return entries, err
}
