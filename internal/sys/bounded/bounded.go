// Package bounded reads whole files and streams up to a limit, so that a wrong file, such as a backup or /dev/zero,
// causes a quick error instead of exhausting memory. TestReadsAreBounded rejects other ways to read a whole input, and
// docs/reference/limits.md lists every input with its limit.
package bounded

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// The limits for inputs whose format has no limit of its own, in bytes.
const (
	// Config is for what a person writes or chooses, such as settings, passwords, tokens, keys and certificates.
	Config = 1 << 20
	// Record is for what a program writes, if its size doesn't depend on how long Parley has been in use.
	Record = 16 << 20
	// Journal is for what grows with the number of messages or attachments.
	Journal = 1 << 30
)

// TooLargeError means that an input is larger than its limit.
type TooLargeError struct {
	Limit int64 // in bytes
}

func (e *TooLargeError) Error() string {
	size := e.Limit
	units := []string{"bytes", "KiB", "MiB", "GiB"}
	for len(units) > 1 && size >= 1024 && size%1024 == 0 {
		size /= 1024
		units = units[1:]
	}
	return fmt.Sprintf("it is larger than the limit of %d %s", size, units[0])
}

// NewReader returns a reader that fails with a *TooLargeError if r has more than limit bytes. It reads at most one byte
// beyond the limit.
func NewReader(r io.Reader, limit int64) io.Reader { return &reader{from: r, limit: limit} }

// NewReadCloser is like NewReader, for the body of a response.
func NewReadCloser(r io.ReadCloser, limit int64) io.ReadCloser {
	return struct {
		io.Reader
		io.Closer
	}{NewReader(r, limit), r}
}

type reader struct {
	from        io.Reader
	limit, read int64
}

func (r *reader) Read(p []byte) (int, error) {
	if r.read > r.limit {
		return 0, &TooLargeError{r.limit}
	}
	n, err := r.from.Read(p[:min(int64(len(p)), r.limit-r.read+1)])
	r.read += int64(n)
	if r.read > r.limit {
		return n - 1, &TooLargeError{r.limit}
	}
	return n, err
}

// ReadAll is like io.ReadAll, but returns no data and a *TooLargeError if r has more than limit bytes.
func ReadAll(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(NewReader(r, limit))
	if _, isTooLarge := err.(*TooLargeError); isTooLarge {
		return nil, err
	}
	return data, err
}

// Head returns the first n bytes of r, or fewer if r ends earlier. It is for callers that don't need the rest.
func Head(r io.Reader, n int64) ([]byte, error) { return io.ReadAll(io.LimitReader(r, n)) }

// ReadFile is os.ReadFile with a limit. Its errors are of type *fs.PathError.
func ReadFile(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return ReadOpened(f, path, info, limit)
}

// ReadOpened is like ReadFile, for a file that is already open. A regular file that is too large is rejected without
// being read. A device or a pipe has to be read before its size is known, so its limit is at most Record.
func ReadOpened(f io.Reader, path string, info fs.FileInfo, limit int64) ([]byte, error) {
	var data bytes.Buffer
	switch {
	case !info.Mode().IsRegular():
		limit = min(limit, Record)
	case info.Size() > limit:
		return nil, &fs.PathError{Op: "read", Path: path, Err: &TooLargeError{limit}}
	default:
		data.Grow(int(info.Size()) + bytes.MinRead)
	}
	_, err := data.ReadFrom(NewReader(f, limit))
	if _, isTooLarge := err.(*TooLargeError); isTooLarge {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	} else if err != nil {
		return nil, err
	}
	return data.Bytes(), nil
}
