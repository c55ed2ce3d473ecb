// Package disk defines the file system interface that a server uses. System is the operating system's implementation.
// For tests, package platter provides a simulated disk that can stall, fail and lose unsynced data.
package disk

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"os"

	"parley/internal/sys/bounded"
)

// Disk provides the file operations for a server's store, attachments and small files.
type Disk interface {
	// VFS returns the name of SQLite's virtual file system for this disk, or "" for SQLite's default.
	VFS() string
	// Open opens a file with the flags of os.OpenFile. A new file is readable only by its owner.
	Open(path string, flag int) (File, error)
	// Lock creates the file if needed and locks it until held is closed. ok is false if another process holds the lock.
	Lock(path string) (held io.Closer, ok bool, err error)
	// Sync makes a file's contents or a directory's entries durable.
	Sync(path string) error
	Size(path string) (int64, error)
	Stat(path string) (fs.FileInfo, error)
	Lstat(path string) (fs.FileInfo, error)
	// Space returns the number of bytes that can still be written, and the size of the disk. An error means that both
	// are unknown.
	Space(dir string) (free, total int64, err error)
	// Names returns the sorted names of a directory's entries.
	Names(dir string) ([]string, error)
	Mkdir(dir string) error
	MkdirAll(dir string) error
	Rename(from, to string) error
	Remove(path string) error
	RemoveAll(path string) error
	// Reread drops a file from the page cache, so that the next reads come from the disk.
	Reread(path string) error
}

// File is an open file on a Disk.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Sync() error
	Stat() (fs.FileInfo, error)
}

// ReadFile is bounded.ReadFile on d.
func ReadFile(d Disk, path string, limit int64) ([]byte, error) {
	f, err := d.Open(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	r, ok := f.(io.Reader) // ReadAt fails on a pipe
	if !ok {
		r = io.NewSectionReader(f, 0, math.MaxInt64)
	}
	return bounded.ReadOpened(r, path, info, limit)
}

// System is the operating system's Disk.
type System struct{}

// VFS implements Disk.
func (System) VFS() string { return "" }

// Open implements Disk.
func (System) Open(path string, flag int) (File, error) {
	f, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Lock implements Disk.
func (System) Lock(path string) (io.Closer, bool, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, false, err
	}
	return LockFile(f)
}

// LockFile is like System.Lock for a file that is already open, possibly read-only. It closes f when the lock is
// released, or immediately if it can't acquire the lock.
func LockFile(f *os.File) (held io.Closer, ok bool, err error) {
	ok, err = flock(f)
	if err != nil || !ok {
		return nil, false, errors.Join(err, f.Close())
	}
	return lockedFile{f}, true, nil
}

// lockedFile is a locked file that releases its lock on Close.
type lockedFile struct{ *os.File }

func (f lockedFile) Close() error { return errors.Join(unlock(f.File), f.File.Close()) }

// Sync implements Disk.
func (System) Sync(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Size implements Disk.
func (System) Size(path string) (int64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Stat implements Disk.
func (System) Stat(path string) (fs.FileInfo, error) { return os.Stat(path) }

// Lstat implements Disk.
func (System) Lstat(path string) (fs.FileInfo, error) { return os.Lstat(path) }

// Names implements Disk.
func (System) Names(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// Mkdir implements Disk.
func (System) Mkdir(dir string) error { return os.Mkdir(dir, 0o700) }

// MkdirAll implements Disk.
func (System) MkdirAll(dir string) error { return os.MkdirAll(dir, 0o700) }

// Rename implements Disk.
func (System) Rename(from, to string) error { return os.Rename(from, to) }

// Remove implements Disk.
func (System) Remove(path string) error { return os.Remove(path) }

// RemoveAll implements Disk.
func (System) RemoveAll(path string) error { return os.RemoveAll(path) }
