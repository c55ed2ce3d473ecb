// Package place abstracts the storage for backups and their attachments, which is either a directory or a bucket.
package place

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/cmd/internal/litter"
	"parley/internal/durable"
)

// A Place holds files under names with slashes. Its methods may be called at the same time, also by several machines.
// Each call sees the effects of all calls that returned before it began.
type Place interface {
	// Put makes or replaces a file, durably. If it fails, also because r does, the name has what it had before.
	Put(ctx context.Context, name string, size int64, r io.Reader) error
	// Get fails with fs.ErrNotExist if there is no such file.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// List gives what is directly in a folder; "" is the top. A folder that is not there is empty.
	// It leaves out litter, such as the ._NAME.backup that macOS puts beside a backup.
	List(ctx context.Context, folder string) ([]Entry, error)
	// Remove does nothing if there is no such file.
	Remove(ctx context.Context, name string) error
}

// Entry is a file or a folder in a folder.
type Entry struct {
	Name   string // without the folder
	Size   int64
	Folder bool
}

// Dir is a directory as a Place. It makes folders in the directory, but never the directory itself, whose
// disk may be missing.
type Dir string

// draftMark is in the name of a file that Put has not finished.
const draftMark = ".part-"

// Draft gives the name that an unfinished file was to get. Only a crash leaves such a file behind.
func Draft(entry string) (name string, is bool) {
	name, _, is = strings.Cut(strings.TrimPrefix(entry, "."), draftMark)
	return name, is && entry[0] == '.'
}

func (d Dir) path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

// Put implements Place.
func (d Dir) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	if err := d.makeFolder(filepath.Dir(name)); err != nil {
		return err
	}
	path := d.path(name)
	return durable.ReplaceShared(path, "."+filepath.Base(path)+draftMark+"*", func(draft *os.File) error {
		n, err := io.Copy(draft, until{ctx, r})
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

// Get implements Place.
func (d Dir) Get(_ context.Context, name string) (io.ReadCloser, error) {
	// to open a pipe would wait for ever
	if info, err := os.Stat(d.path(name)); err == nil && !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "open", Path: d.path(name), Err: fs.ErrNotExist}
	}
	f, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	return f, nil
}

// List implements Place. It follows links, and leaves out all but files and folders.
func (d Dir) List(_ context.Context, folder string) (list []Entry, err error) {
	entries, err := os.ReadDir(d.path(folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if litter.Is(e.Name()) {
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

// Remove implements Place.
func (d Dir) Remove(_ context.Context, name string) error {
	if err := os.Remove(d.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// until is a reader that fails once ctx has ended.
type until struct {
	ctx context.Context
	r   io.Reader
}

func (u until) Read(b []byte) (int, error) {
	if err := u.ctx.Err(); err != nil {
		return 0, err
	}
	return u.r.Read(b)
}
