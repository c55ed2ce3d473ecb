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

	"parley/internal/disk"
)

// Content writes a draft, and leaves it open. If it fails, the file keeps what it had.
type Content func(draft *os.File) error

// Bytes returns the Content that writes data.
func Bytes(data []byte) Content {
	return func(draft *os.File) error {
		_, err := draft.Write(data)
		return err
	}
}

// Replace makes or replaces a file that has one writer at a time. Its draft is path + ".new", so the next call
// clears away what a crash has left. If only the directory's sync fails, the file has the new content all the same.
func Replace(path string, content Content) error {
	return ReplaceOn(disk.System{}, path, func(draft disk.File, _ string) error { return content(draft.(*os.File)) })
}

// ReplaceOn is Replace on any disk. content also receives the draft's path.
func ReplaceOn(d disk.Disk, path string, content func(draft disk.File, name string) error) error {
	const exclusive = os.O_CREATE | os.O_EXCL | os.O_WRONLY // which follows no link
	name := path + ".new"
	draft, err := d.Open(name, exclusive)
	if errors.Is(err, fs.ErrExist) {
		// An old draft is never used again: others may be able to read it, or it may be a link to another file.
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

// ReplaceShared is Replace for a file that several may write at once. The last one to finish wins.
// Each has a draft of its own, named after pattern as by [os.CreateTemp]. A draft that a crash has left is in
// nobody's way, but it stays: only the caller can know that its writer has ended.
func ReplaceShared(path, pattern string, content Content) error {
	draft, err := os.CreateTemp(filepath.Dir(path), pattern)
	if err != nil {
		return err
	}
	return finish(disk.System{}, draft, draft.Name(), path, content(draft))
}

// SyncDir makes the names in a directory durable.
func SyncDir(dir string) error { return disk.System{}.Sync(dir) }

// finish closes the draft. It syncs the draft and renames it to path, unless writing it has failed with err.
func finish(d disk.Disk, draft disk.File, name, path string, err error) error {
	if err == nil {
		err = draft.Sync()
	}
	err = errors.Join(err, draft.Close())
	if err == nil {
		err = d.Rename(name, path)
	}
	if err != nil {
		_ = d.Remove(name) // if that fails too, it is left as after a crash
		return err
	}
	return d.Sync(filepath.Dir(path))
}
