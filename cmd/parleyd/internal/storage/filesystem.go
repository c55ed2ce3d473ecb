package storage

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"parley/internal/durable"
)

// Publish gives the draft its name. Unlike a rename, a link replaces nothing; some file systems have none.
func Publish(draft, file string) error {
	err := os.Link(draft, file)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		var place *os.File
		if place, err = os.OpenFile(file, os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			if err = errors.Join(place.Close(), os.Rename(draft, file)); err != nil {
				err = errors.Join(err, os.Remove(file)) // an empty file would look like a backup
			}
		}
	}
	return errors.Join(err, durable.SyncDir(filepath.Dir(file)))
}

// CopyUntil copies until ctx ends, and syncs a regular file: some disks say only then that they are full.
func CopyUntil(ctx context.Context, to io.Writer, from io.Reader) error {
	copied := make(chan error, 1)
	go func() { // nothing ends a wait for a terminal or a pipe but its other side, or the end of the process
		_, err := io.Copy(to, from)
		if f, is := to.(*os.File); is && err == nil {
			if info, unknown := f.Stat(); unknown == nil && info.Mode().IsRegular() {
				err = f.Sync()
			}
		}
		copied <- err
	}()
	select {
	case err := <-copied:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// DirSize returns the bytes of all regular files below a directory.
func DirSize(data string) (n int64) {
	// what cannot be seen does not count
	_ = filepath.WalkDir(data+"/", func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				n += info.Size()
			}
		}
		return nil
	})
	return n
}
