// Package durable replaces files atomically, so that a crash leaves either the complete old content or the complete new
// content.
//
// The content is written to a temporary file next to the target. That file is synced and renamed, and then the
// directory is synced. Many of these files contain secrets, so the temporary file is always newly created and readable
// only by its owner.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"parley/internal/sys/disk"
)

// Content writes the new content to the temporary file, draft, and leaves it open. If it fails, the target is
// unchanged.
type Content func(draft *os.File) error

// Bytes returns the Content that writes data.
func Bytes(data []byte) Content {
	return func(draft *os.File) error {
		_, err := draft.Write(data)
		return err
	}
}

// Replace creates or replaces a file that has only one writer at a time. The temporary file is path + ".new", so the
// next call cleans up after a crash. If only the sync of the directory fails, the file still has the new content.
func Replace(path string, content Content) error {
	return ReplaceOn(disk.System{}, path, func(draft disk.File, _ string) error { return content(draft.(*os.File)) })
}

// ReplaceOn is like Replace, but works on any disk. content also receives the temporary file's path.
func ReplaceOn(d disk.Disk, path string, content func(draft disk.File, name string) error) error {
	const exclusive = os.O_CREATE | os.O_EXCL | os.O_WRONLY // O_EXCL does not follow symbolic links
	name := path + ".new"
	draft, err := d.Open(name, exclusive)
	if errors.Is(err, fs.ErrExist) {
		// Never reuse an old temporary file: it may be readable by other users, or be a link to another file.
		if err := d.Remove(name); err != nil {
			return err
		}
		draft, err = d.Open(name, exclusive)
	}
	if err != nil {
		return err
	}
	return finish(d, draft, name, path, content(draft, name))
}

// ReplaceShared is like Replace for a file that may have concurrent writers. The last one to finish wins. Each writer
// has its own temporary file, named from pattern as by [os.CreateTemp]. A temporary file left by a crash is harmless
// but is not removed, because only the caller can know that its writer has exited.
func ReplaceShared(path, pattern string, content Content) error {
	draft, err := os.CreateTemp(filepath.Dir(path), pattern)
	if err != nil {
		return err
	}
	return finish(disk.System{}, draft, draft.Name(), path, content(draft))
}

// SyncDir makes a directory's entries durable.
func SyncDir(dir string) error { return disk.System{}.Sync(dir) }

// finish syncs and closes the temporary file and renames it to path. If writing it failed with err, finish removes it
// instead.
func finish(d disk.Disk, draft disk.File, name, path string, err error) error {
	if err == nil {
		err = draft.Sync()
	}
	err = errors.Join(err, draft.Close())
	if err == nil {
		err = d.Rename(name, path)
	}
	if err != nil {
		_ = d.Remove(name) // if this fails too, the file remains as it would after a crash
		return err
	}
	return d.Sync(filepath.Dir(path))
}
