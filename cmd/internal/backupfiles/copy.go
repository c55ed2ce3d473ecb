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

// Missing is a file of which no good copy could be had.
type Missing struct {
	chat.File
	Why string
}

// Target takes the bytes of one file. It must keep nothing if r fails.
type Target func(ctx context.Context, f chat.File, r io.Reader) error

// Discard is the Target for files that are only checked.
func Discard(_ context.Context, _ chat.File, r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}

// atOnce files are copied at a time, because most of the time of a small one is spent waiting for a sync
// or a round trip.
const atOnce = 4

// Copy gives to each file from the first source that has a good copy, and returns those that none has, by id. An error
// of to ends it. what names the work on a progress line.
func Copy(ctx context.Context, what string, files []chat.File, from Sources, to Target) ([]Missing, error) {
	m, end := startMeter(ctx, what, files)
	defer end()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var workers sync.WaitGroup
	var next atomic.Int64
	missing := make([][]Missing, atOnce)
	for w := range atOnce {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(files)) && ctx.Err() == nil; i = next.Add(1) - 1 {
				f := files[i]
				why, err := from.try(ctx, f, func(_ io.ReadCloser, r io.Reader) error {
					return to(ctx, f, m.reader(r))
				})
				if err != nil {
					stop(err)
				} else if why != "" {
					missing[w] = append(missing[w], Missing{f, why})
				}
			}
		})
	}
	workers.Wait()
	return sorted(slices.Concat(missing...)), context.Cause(ctx)
}

func sorted(list []Missing) []Missing {
	slices.SortFunc(list, func(a, b Missing) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// Stream lets write open files one after another, and returns those that could not be had. A stream cannot take bytes
// back, so open checks each file before it gives it, and gives nil for one that is missing. A file from another machine
// waits in scratch.
func Stream(
	ctx context.Context, files []chat.File, from Sources, scratch string,
	write func(open func(chat.File) (io.ReadCloser, error)) error,
) (missing []Missing, err error) {
	m, end := startMeter(ctx, "writing the files", files)
	defer end()
	err = write(func(f chat.File) (io.ReadCloser, error) {
		var good *os.File
		why, err := from.try(ctx, f, func(raw io.ReadCloser, r io.Reader) (err error) {
			good, err = hold(raw, r, scratch)
			return err
		})
		if why != "" {
			missing = append(missing, Missing{f, why})
		}
		if why != "" || err != nil {
			return nil, err
		}
		return readCloser{m.reader(newChecked(ctx, f, good)), good}, nil
	})
	return missing, err
}

// hold reads r to its end, and gives a file with the same bytes: the one that raw has open, or else a temporary one
// without a name.
func hold(raw io.ReadCloser, r io.Reader, scratch string) (*os.File, error) {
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
	_ = os.Remove(f.Name()) // or else it goes with scratch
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

// Bytes is the size of all files together.
func Bytes(files []chat.File) (n int64) {
	for _, f := range files {
		n += f.Size
	}
	return n
}

// meter shows how many bytes were copied. It counts by itself, because the reader of a backup also adds to the line.
type meter struct {
	line *progress.Line
	done atomic.Int64
}

func startMeter(ctx context.Context, what string, files []chat.File) (m *meter, end func()) {
	m = &meter{line: progress.From(ctx)}
	return m, m.line.Start(what, Bytes(files), progress.Bytes)
}

func (m *meter) reader(r io.Reader) io.Reader { return io.TeeReader(r, m) }

func (m *meter) Write(b []byte) (int, error) {
	m.line.Set(m.done.Add(int64(len(b))))
	return len(b), nil
}
