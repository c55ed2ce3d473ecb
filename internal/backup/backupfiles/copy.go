// Package backupfiles copies attachments between servers, backups and buckets, and verifies the SHA-256 of each file.
// It also manages the attachment folder that scheduled backups share.
package backupfiles

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"parley/core/chat"
	"parley/realnet/progress"
)

// MissingFile is an attachment for which no source had a valid copy.
type MissingFile struct {
	chat.File
	Why string

	isTemporary bool // a source had a transient failure
}

// Target stores the contents of one attachment. If reading r fails, it must not keep any partial data.
type Target func(ctx context.Context, f chat.File, r io.Reader) error

// Discard is a Target that reads the attachment and drops it. It is used to verify attachments without copying them.
func Discard(_ context.Context, _ chat.File, r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}

// copyConcurrency is the number of attachments copied in parallel. Copying a small file mostly waits for an fsync or a
// network round trip.
const copyConcurrency = 4

// Copy copies each attachment to the target from the first source that has a valid copy. It returns the attachments
// that no source could supply, sorted by ID, and stops at the first error from the target. what is the label for the
// progress line.
func Copy(ctx context.Context, what string, files []chat.File, from Sources, to Target) ([]MissingFile, error) {
	m, end := startMeter(ctx, what, files)
	defer end()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var workers sync.WaitGroup
	var next atomic.Int64
	missing := make([][]MissingFile, copyConcurrency)
	for w := range copyConcurrency {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(files)) && ctx.Err() == nil; i = next.Add(1) - 1 {
				f := files[i]
				failure, err := from.tryEachSource(ctx, f, func(_ io.ReadCloser, r io.Reader) error {
					return to(ctx, f, m.reader(r))
				})
				if err != nil {
					stop(err)
				} else if failure.Why != "" {
					missing[w] = append(missing[w], failure)
				}
			}
		})
	}
	workers.Wait()
	return sortByID(slices.Concat(missing...)), context.Cause(ctx)
}

func sortByID(list []MissingFile) []MissingFile {
	slices.SortFunc(list, func(a, b MissingFile) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// Stream calls write with a function that opens attachments one at a time, and returns the attachments that no source
// could supply. Bytes written to a stream can't be retracted, so open verifies each attachment in full before returning
// it, and returns nil for a missing one. Remote attachments are spooled to the scratch directory.
func Stream(
	ctx context.Context, files []chat.File, from Sources, scratch string,
	write func(open func(chat.File) (io.ReadCloser, error)) error,
) (missing []MissingFile, err error) {
	m, end := startMeter(ctx, "writing the files", files)
	defer end()
	err = write(func(f chat.File) (io.ReadCloser, error) {
		var good *os.File
		why, err := from.readFirstValid(ctx, f, func(raw io.ReadCloser, r io.Reader) (err error) {
			good, err = verifyAndReopen(raw, r, scratch)
			return err
		})
		if why != "" {
			missing = append(missing, MissingFile{File: f, Why: why})
		}
		if why != "" || err != nil {
			return nil, err
		}
		return readCloser{m.reader(newVerifyingReader(ctx, f, good)), good}, nil
	})
	return missing, err
}

// verifyAndReopen reads the verifying reader r to EOF and returns a file with the same contents. If raw is a local
// file, that file is reopened. Otherwise the data is spooled to an unlinked temporary file.
func verifyAndReopen(raw io.ReadCloser, r io.Reader, scratch string) (*os.File, error) {
	if local, is := raw.(*os.File); is {
		if _, err := io.Copy(io.Discard, r); err != nil {
			return nil, err
		}
		return os.Open(local.Name())
	}
	f, err := os.CreateTemp(scratch, "file-")
	if err != nil {
		return nil, err
	}
	// If unlinking fails, the file is deleted later with the scratch directory.
	_ = os.Remove(f.Name())
	if _, err = io.Copy(f, r); err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

type readCloser struct {
	io.Reader
	io.Closer
}

// Bytes returns the total size of files.
func Bytes(files []chat.File) (n int64) {
	for _, f := range files {
		n += f.Size
	}
	return n
}

// progressMeter reports the bytes copied on the progress line. It keeps its own total because the backup reader also
// adds to that line.
type progressMeter struct {
	line *progress.Line
	done atomic.Int64
}

func startMeter(ctx context.Context, what string, files []chat.File) (m *progressMeter, end func()) {
	m = &progressMeter{line: progress.From(ctx)}
	return m, m.line.Start(what, Bytes(files), progress.Bytes)
}

func (m *progressMeter) reader(r io.Reader) io.Reader { return io.TeeReader(r, m) }

func (m *progressMeter) Write(b []byte) (int, error) {
	m.line.Set(m.done.Add(int64(len(b))))
	return len(b), nil
}
