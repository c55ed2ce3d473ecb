package storage

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"parley/internal/sys/durable"
)

// Publish makes draft available as file, and fails if file exists. It uses a hard link, because a rename would
// overwrite. On file systems without links, it creates file exclusively and then renames draft over it.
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

// CopyUntil is like io.Copy, but returns when ctx is done. It syncs a regular file, because some disks report being
// full only then.
func CopyUntil(ctx context.Context, to io.Writer, from io.Reader) error {
	copied := make(chan error, 1)
	// I/O on a terminal or pipe can't be interrupted, so this goroutine may run until the process exits.
	go func() {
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
