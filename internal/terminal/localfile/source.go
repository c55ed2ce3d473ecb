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

// Source is the content of an upload. It can be read more than once, because an upload may have to restart on another
// server.
type Source struct {
	*io.SectionReader
	close func() error
}

// Close closes the file, and deletes it if it is a temporary copy.
func (s *Source) Close() error { return s.close() }

// Sum returns the SHA-256 of the content. It also writes the content to progress.
func (s *Source) Sum(ctx context.Context, progress io.Writer) (sum [sha256.Size]byte, _ error) {
	h := sha256.New()
	_, err := io.Copy(io.MultiWriter(h, progress), contextReader{ctx, io.NewSectionReader(s, 0, s.Size())})
	return [sha256.Size]byte(h.Sum(nil)), err
}

// ErrFolder is returned if a path refers to a directory.
var ErrFolder = errors.New("it is a folder")

// CopyError is returned if the temporary copy of a stream could not be written.
type CopyError struct{ Err error }

func (e *CopyError) Error() string { return "keep a copy: " + e.Err.Error() }
func (e *CopyError) Unwrap() error { return e.Err }

// Spool configures how a stream, such as a pipe, is copied to a temporary file.
type Spool struct {
	Dir string
	// Limit bounds the copy at Limit+1 bytes, so a Source larger than Limit may be truncated.
	Limit    int64
	Progress io.Writer // also receives the copied bytes
}

// Open returns a Source for the file at path.
func (sp Spool) Open(ctx context.Context, path string) (*Source, error) {
	// Opening a named pipe blocks until it has a writer.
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

// Read returns a Source for the rest of r. A regular file is read in place, and anything else is copied.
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
	return &Source{io.NewSectionReader(stableFileReader{f, info}, at, max(info.Size()-at, 0)), func() error { return nil }},
		err
}

// ErrChanged is returned if a file was modified after it was opened.
var ErrChanged = errors.New("the file has changed")

// stableFileReader fails the read of a file's last byte if the file's size or modification time has changed since it
// was opened. This prevents a truncated or inconsistent upload from completing.
type stableFileReader struct {
	f      *os.File
	opened os.FileInfo
}

func (u stableFileReader) ReadAt(b []byte, at int64) (int, error) {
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

// hasLastByte reports whether the byte at size-1 can be read. It is false for empty files, and for files in /proc and
// /sys, whose reported sizes are meaningless.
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
	if os.Remove(f.Name()) != nil { // unlink early where possible, so that a crash leaves no copy
		discard = func() error { return errors.Join(f.Close(), os.Remove(f.Name())) }
	}
	size, err := unlessCancelled(ctx, func() (int64, error) {
		return io.Copy(io.MultiWriter(copyWriter{f}, sp.Progress), io.LimitReader(r, sp.Limit+1))
	})
	if err != nil {
		_ = discard() // best effort; err is the error to report
		return nil, err
	}
	return &Source{io.NewSectionReader(f, 0, size), discard}, nil
}

// copyWriter wraps write errors in CopyError, to distinguish them from errors reading the stream.
type copyWriter struct{ f *os.File }

func (w copyWriter) Write(b []byte) (int, error) {
	n, err := w.f.Write(b)
	if err != nil {
		return n, &CopyError{err}
	}
	return n, nil
}

// unlessCancelled runs an uninterruptible call in a goroutine and waits until it returns or ctx is done. The goroutine
// may stay blocked until the process exits.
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

// contextReader is a reader that fails once its context is done.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (c contextReader) Read(b []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(b)
}
