// Package localfile handles the local files involved in uploads and downloads. It opens files for upload and saves
// downloads under safe names.
package localfile

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"os"
)

// Source is something to upload. It can be read more than once, because an upload may have to start again
// at another server.
type Source struct {
	*io.SectionReader
	close func() error
}

// Close releases the file, and removes it if it is a copy.
func (s *Source) Close() error { return s.close() }

// Sum reads all bytes, and gives their SHA-256.
func (s *Source) Sum(ctx context.Context, progress io.Writer) (sum [sha256.Size]byte, _ error) {
	h := sha256.New()
	_, err := io.Copy(io.MultiWriter(h, progress), cancellable{ctx, io.NewSectionReader(s, 0, s.Size())})
	return [sha256.Size]byte(h.Sum(nil)), err
}

// ErrFolder says that a path names a folder.
var ErrFolder = errors.New("it is a folder")

// CopyError says that the copy of a stream could not be written.
type CopyError struct{ Err error }

func (e *CopyError) Error() string { return "keep a copy: " + e.Err.Error() }
func (e *CopyError) Unwrap() error { return e.Err }

// Spool says how a stream, such as a pipe, is copied.
type Spool struct {
	Dir      string
	Limit    int64     // the copy ends one byte later, so a Source above this size may be incomplete
	Progress io.Writer // gets the bytes, too
}

// Open opens a path.
func (sp Spool) Open(ctx context.Context, path string) (*Source, error) {
	// a named pipe waits for its writer
	f, err := unlessCancelled(ctx, func() (*os.File, error) { return os.Open(path) })
	if err != nil {
		return nil, err
	}
	s, err := sp.Read(ctx, f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	closeCopy := s.close
	s.close = func() error { return errors.Join(closeCopy(), f.Close()) }
	return s, nil
}

// Read makes a source of what is left of r. A regular file is read in place, and anything else is copied.
func (sp Spool) Read(ctx context.Context, r io.Reader) (*Source, error) {
	f, ok := r.(*os.File)
	if !ok {
		return sp.copy(ctx, r)
	}
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, ErrFolder
	case !info.Mode().IsRegular(), !hasLastByte(f, info.Size()):
		return sp.copy(ctx, r)
	}
	at, err := f.Seek(0, io.SeekCurrent)
	return &Source{io.NewSectionReader(unchanged{f, info}, at, max(info.Size()-at, 0)), func() error { return nil }},
		err
}

// ErrChanged says that a file was written to after it was opened.
var ErrChanged = errors.New("the file has changed")

// unchanged gives a file's last byte only if its size and its time are still those of opened. So no
// upload ends cut or torn.
type unchanged struct {
	f      *os.File
	opened os.FileInfo
}

func (u unchanged) ReadAt(b []byte, at int64) (int, error) {
	n, err := u.f.ReadAt(b, at)
	if err == nil && at+int64(n) < u.opened.Size() {
		return n, nil
	}
	if now, failed := u.f.Stat(); failed == nil &&
		(now.Size() != u.opened.Size() || !now.ModTime().Equal(u.opened.ModTime())) {
		return 0, ErrChanged
	}
	return n, err
}

// hasLastByte is false for an empty file, and for those of /proc and /sys, whose sizes mean nothing.
func hasLastByte(f *os.File, size int64) bool {
	n, _ := f.ReadAt(make([]byte, 1), size-1)
	return n == 1
}

func (sp Spool) copy(ctx context.Context, r io.Reader) (*Source, error) {
	f, err := os.CreateTemp(sp.Dir, "upload-")
	if err != nil {
		return nil, &CopyError{err}
	}
	discard := f.Close
	if os.Remove(f.Name()) != nil { // where an open file can lose its name, not even a crash leaves the copy
		discard = func() error { return errors.Join(f.Close(), os.Remove(f.Name())) }
	}
	size, err := unlessCancelled(ctx, func() (int64, error) {
		return io.Copy(io.MultiWriter(copyWriter{f}, sp.Progress), io.LimitReader(r, sp.Limit+1))
	})
	if err != nil {
		_ = discard() // err says more
		return nil, err
	}
	return &Source{io.NewSectionReader(f, 0, size), discard}, nil
}

// copyWriter tells the errors of the copy from those of the stream.
type copyWriter struct{ f *os.File }

func (w copyWriter) Write(b []byte) (int, error) {
	n, err := w.f.Write(b)
	if err != nil {
		return n, &CopyError{err}
	}
	return n, nil
}

// unlessCancelled waits for a call that cannot be interrupted. Its goroutine ends with the process at the latest.
func unlessCancelled[T any](ctx context.Context, call func() (T, error)) (none T, _ error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// cancellable is a reader that ends with its context.
type cancellable struct {
	ctx context.Context
	r   io.Reader
}

func (c cancellable) Read(b []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(b)
}
