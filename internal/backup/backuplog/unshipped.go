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
	"parley/internal/disk"
)

// Unshipped is what a stopped server had not uploaded. If its store became corrupt during an outage of the backup
// location, that is the only copy of the latest changes.
type Unshipped struct {
	Last   uint64 // the highest log index in the segments; 0 if there are none
	Series string // of that segment

	files map[string]spooledFile // by their path in a backup location
}

type spooledFile struct {
	path string
	size int64
}

// ReadUnshipped lists the spools in the given directories. A directory may have none.
func ReadUnshipped(dirs ...string) (u Unshipped, err error) {
	u.files = map[string]spooledFile{}
	for _, dir := range dirs {
		root := filepath.Join(dir, SpoolName)
		owners, err := os.ReadDir(root)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return u, err
		}
		for _, e := range owners {
			if !ownerPattern.MatchString(e.Name()) {
				continue
			}
			segments, attachments := queuesOf(disk.System{}, root, Owner(e.Name()))
			if err := errors.Join(u.add(Owner(e.Name()), segments), u.add(Owner(e.Name()), attachments)); err != nil {
				return u, err
			}
		}
	}
	return u, nil
}

func (u *Unshipped) add(owner Owner, q *queue) error {
	items, err := q.list()
	for _, it := range items {
		if it.State != ready {
			continue
		}
		u.files[owner.path(it.Run, it.Object)] = spooledFile{q.path(it), it.Size}
		if n, isSegment := parseSegmentName(it.Object); isSegment && n.To.Index > u.Last {
			u.Last = n.To.Index
			u.Series = it.Run.Series
		}
	}
	return err
}

// AddTo returns a view of a backup location for reading, in which the uploads appear to have finished.
func (u Unshipped) AddTo(p objstore.Place) objstore.Place { return completedPlace{p, u.files} }

type completedPlace struct {
	objstore.Place
	files map[string]spooledFile
}

func (p completedPlace) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := p.Place.Get(ctx, name)
	if f, isSpooled := p.files[name]; isSpooled && errors.Is(err, fs.ErrNotExist) {
		return os.Open(f.path)
	}
	return r, err
}

func (p completedPlace) List(ctx context.Context, folder string) ([]objstore.Entry, error) {
	entries, err := p.Place.List(ctx, folder)
	for path, f := range p.files {
		rest, isInside := strings.CutPrefix(path, folder+"/")
		name, _, isFolder := strings.Cut(rest, "/")
		if isInside && !slices.ContainsFunc(entries, func(e objstore.Entry) bool { return e.Name == name }) {
			entries = append(entries, objstore.Entry{Name: name, Size: f.size, Folder: isFolder})
		}
	}
	return entries, err
}
