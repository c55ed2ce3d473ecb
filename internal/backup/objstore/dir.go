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

	"parley/internal/sys/durable"
	"parley/internal/sys/junkfiles"
)

// Dir is a Store backed by a local directory. It creates subfolders but never the directory itself, whose absence may
// mean that a disk isn't mounted.
type Dir string

// tempFileMarker appears in the name of the temporary file that Put writes before renaming it.
const tempFileMarker = ".part-"

// ParseTempName reports whether entry is one of Put's temporary files, and returns the file's intended name. Only a crash
// leaves such a file behind.
func ParseTempName(entry string) (name string, is bool) {
	name, _, is = strings.Cut(strings.TrimPrefix(entry, "."), tempFileMarker)
	return name, is && entry[0] == '.'
}

// Path implements Store.
func (d Dir) Path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

// Put implements Store.
func (d Dir) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	if err := d.makeFolder(filepath.Dir(name)); err != nil {
		return err
	}
	path := d.Path(name)
	return durable.ReplaceShared(path, "."+filepath.Base(path)+tempFileMarker+"*", func(draft *os.File) error {
		n, err := io.Copy(draft, Interruptible(ctx, r))
		if err == nil && n != size {
			return fmt.Errorf("write %s: got %d bytes, want %d", path, n, size)
		}
		return err
	})
}

func (d Dir) makeFolder(folder string) error {
	if _, err := os.Stat(d.Path(folder)); folder == "." || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := d.makeFolder(filepath.Dir(folder)); err != nil {
		return err
	}
	if err := os.Mkdir(d.Path(folder), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return durable.SyncDir(filepath.Dir(d.Path(folder)))
}

// Get implements Store.
func (d Dir) Get(_ context.Context, name string) (io.ReadCloser, error) {
	// Opening a FIFO would block forever.
	if info, err := os.Stat(d.Path(name)); err == nil && !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "open", Path: d.Path(name), Err: fs.ErrNotExist}
	}
	f, err := os.Open(d.Path(name))
	if err != nil {
		return nil, err
	}
	return f, nil
}

// List implements Store. It follows symbolic links and returns only regular files and directories.
func (d Dir) List(_ context.Context, folder string) (list []Entry, err error) {
	entries, err := os.ReadDir(d.Path(folder))
	if errors.Is(err, fs.ErrNotExist) && folder != "" {
		return nil, nil
	}
	for _, e := range entries {
		if junkfiles.Is(e.Name()) {
			continue
		}
		switch info, err := os.Stat(filepath.Join(d.Path(folder), e.Name())); {
		case errors.Is(err, fs.ErrNotExist) || (err != nil && e.Type() == fs.ModeSymlink):
		case err != nil:
			return nil, err
		case info.IsDir() || info.Mode().IsRegular():
			list = append(list, Entry{Name: e.Name(), Size: info.Size(), Folder: info.IsDir(),
				Version: fmt.Sprint(info.ModTime().UnixNano(), "-", uint32(info.Mode()))})
		}
	}
	return list, err
}

// Remove implements Store.
func (d Dir) Remove(_ context.Context, name string) error {
	if err := os.Remove(d.Path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Rename implements Store.
func (d Dir) Rename(_ context.Context, from Entry, to string) error {
	return os.Rename(d.Path(from.Name), d.Path(to))
}

// Traits implements Store.
func (d Dir) Traits() Traits { return Traits{Directory: string(d)} }

// Interruptible returns a reader that fails once ctx is done.
func Interruptible(ctx context.Context, r io.Reader) io.Reader { return contextReader{ctx, r} }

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
