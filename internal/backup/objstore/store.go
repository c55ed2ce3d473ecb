// Package objstore abstracts the storage for backups and their attachments, which is either a directory or a bucket.
package objstore

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"sync"
)

// A Store stores files under slash-separated names. It is safe for concurrent use, including from several machines.
// Each call sees the effects of all calls that returned before it began.
type Store interface {
	// Put creates or replaces a file atomically and durably. If it fails, including because reading r fails, the
	// previous contents remain.
	Put(ctx context.Context, name string, size int64, r io.Reader) error
	// Get opens a file, or returns fs.ErrNotExist if there is none.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// List returns the direct children of a folder, where "" is the root. A missing subfolder is treated as empty.
	// Junk files are omitted, such as the ._NAME.backup that macOS creates next to a backup.
	List(ctx context.Context, folder string) ([]Entry, error)
	// Remove deletes a file. It succeeds if the file doesn't exist.
	Remove(ctx context.Context, name string) error
	// Rename gives a file another name in the same folder. After a crash, the file may have both.
	Rename(ctx context.Context, from Entry, to string) error
	// Path returns the path or URL that users know a file by.
	Path(name string) string
	// Traits describes the storage.
	Traits() Traits
}

// Traits are the properties of a Store that affect how it should be used.
type Traits struct {
	// Directory is where the files are in this machine's file system, or empty if they aren't. Such a disk can be full,
	// unmounted or hung, and a file on it can be written in place.
	Directory string
	// IsMetered is true if requests and downloads cost money.
	IsMetered bool
	// IsLoopback is true if a service on this machine has the files.
	IsLoopback bool
	// KeepsDeleted is true if removed files are known to remain as old versions.
	KeepsDeleted bool
}

// ServiceError is a failed request to a storage service. It says nothing about the contents of a file, whereas a file
// that can't be read from a disk is corrupt.
type ServiceError struct {
	Err error
	// IsTemporary is true if the same request may succeed later.
	IsTemporary bool
	// IsAboutObject is true if the service has responded, so that requests for other objects may succeed.
	IsAboutObject bool
}

func (e *ServiceError) Error() string { return e.Err.Error() }

func (e *ServiceError) Unwrap() error { return e.Err }

// IsServiceError reports whether err wraps a ServiceError.
func IsServiceError(err error) bool { return errors.As(err, new(*ServiceError)) }

// ErrArchived is the error for reading a file that a service has moved to an archive.
var ErrArchived = errors.New("it is in an archive storage class")

// IsMissingOrCorrupt reports whether the error from reading a file means that the file is missing or unusable, rather than that
// the attempt has failed.
func IsMissingOrCorrupt(err error) bool {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return false
	}
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrArchived) || !IsServiceError(err)
}

// Copy copies a file within a Store.
func Copy(ctx context.Context, s Store, from, to string, size int64) error {
	r, err := s.Get(ctx, from)
	if err != nil {
		return err
	}
	defer r.Close()
	return s.Put(ctx, to, size, r)
}

// A TreeLister is a Store that can list a folder with all its subfolders more cheaply than one subfolder at a time.
type TreeLister interface {
	// ListTree is like List, but returns all files below the folder. Their names are paths relative to the folder.
	ListTree(ctx context.Context, folder string) ([]Entry, error)
}

// A Sizer is a Store that can look up one file far more cheaply than it can list a folder.
type Sizer interface {
	// Size returns the size of a file, or fs.ErrNotExist if there is none.
	Size(ctx context.Context, name string) (int64, error)
}

// Entry is a file or subfolder returned by List.
type Entry struct {
	Name   string // base name
	Size   int64
	Folder bool
	// Version changes when the file is written. It is an ETag or a modification time, or empty if there is neither.
	Version string
	// IsArchived is true if the file is in a storage class from which it can't be read.
	IsArchived bool
}

// ForEach calls do with each item, a few at a time, because a request mostly waits. It stops after an error.
func ForEach[T any](ctx context.Context, items []T, do func(T) error) error {
	const parallel = 8
	for group := range slices.Chunk(items, parallel) {
		var errs [parallel]error
		var calls sync.WaitGroup
		for i, item := range group {
			calls.Go(func() { errs[i] = do(item) })
		}
		calls.Wait()
		if err := cmp.Or(ctx.Err(), cmp.Or(errs[:]...)); err != nil {
			return err
		}
	}
	return nil
}
