// Package objstore abstracts the storage for backups and their attachments, which is either a directory or a bucket.
package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/durable"
	"parley/internal/junkfiles"
)

// A Store stores files under slash-separated names. It is safe for concurrent use, including from several machines.
// Each call sees the effects of all calls that returned before it began.
type Store interface {
	// Put creates or replaces a file atomically and durably. If it fails, including because reading r fails, the
	// previous contents remain.
	Put(ctx context.Context, name string, size int64, r io.Reader) error
	// Get opens a file, or returns fs.ErrNotExist if there is none.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// List returns the direct children of a folder, where "" is the root. A missing folder is treated as empty. Junk
	// files are omitted, such as the ._NAME.backup that macOS creates next to a backup.
	List(ctx context.Context, folder string) ([]Entry, error)
	// Remove deletes a file. It succeeds if the file doesn't exist.
	Remove(ctx context.Context, name string) error
}

// A TreeLister is a Store that can list a folder with all its subfolders more cheaply than one subfolder at a time.
type TreeLister interface {
	// ListTree is like List, but returns all files below the folder. Their names are paths relative to the folder.
	ListTree(ctx context.Context, folder string) ([]Entry, error)
}

// Entry is a file or subfolder returned by List.
type Entry struct {
	Name   string // base name
	Size   int64
	Folder bool
}

// Dir is a Store backed by a local directory. It creates subfolders but never the directory itself, whose absence may
// mean that a disk isn't mounted.
type Dir string

// tempFileMarker appears in the name of the temporary file that Put writes before renaming it.
const tempFileMarker = ".part-"

// Draft reports whether entry is one of Put's temporary files, and returns the file's intended name. Only a crash
// leaves such a file behind.
func Draft(entry string) (name string, is bool) {
	name, _, is = strings.Cut(strings.TrimPrefix(entry, "."), tempFileMarker)
	return name, is && entry[0] == '.'
}

func (d Dir) path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

// Put implements Store.
func (d Dir) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	if err := d.makeFolder(filepath.Dir(name)); err != nil {
		return err
	}
	path := d.path(name)
	return durable.ReplaceShared(path, "."+filepath.Base(path)+tempFileMarker+"*", func(draft *os.File) error {
		n, err := io.Copy(draft, contextReader{ctx, r})
		if err == nil && n != size {
			return fmt.Errorf("write %s: %d bytes came, want %d", path, n, size)
		}
		return err
	})
}

func (d Dir) makeFolder(folder string) error {
	if _, err := os.Stat(d.path(folder)); folder == "." || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := d.makeFolder(filepath.Dir(folder)); err != nil {
		return err
	}
	if err := os.Mkdir(d.path(folder), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return durable.SyncDir(filepath.Dir(d.path(folder)))
}

// Get implements Store.
func (d Dir) Get(_ context.Context, name string) (io.ReadCloser, error) {
	// Opening a FIFO would block forever.
	if info, err := os.Stat(d.path(name)); err == nil && !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "open", Path: d.path(name), Err: fs.ErrNotExist}
	}
	f, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	return f, nil
}

// List implements Store. It follows symbolic links and returns only regular files and directories.
func (d Dir) List(_ context.Context, folder string) (list []Entry, err error) {
	entries, err := os.ReadDir(d.path(folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if junkfiles.Is(e.Name()) {
			continue
		}
		switch info, err := os.Stat(filepath.Join(d.path(folder), e.Name())); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		case info.IsDir() || info.Mode().IsRegular():
			list = append(list, Entry{e.Name(), info.Size(), info.IsDir()})
		}
	}
	return list, err
}

// Remove implements Store.
func (d Dir) Remove(_ context.Context, name string) error {
	if err := os.Remove(d.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// contextReader is a reader that fails once ctx is done.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (u contextReader) Read(b []byte) (int, error) {
	if err := u.ctx.Err(); err != nil {
		return 0, err
	}
	return u.r.Read(b)
}
