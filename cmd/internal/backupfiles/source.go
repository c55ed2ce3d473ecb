package backupfiles

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"strings"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/realnet/backup"
)

// Source is something that may have copies of files.
type Source struct {
	Name string // for people
	// Get gives a copy, which may be wrong, or fails with fs.ErrNotExist.
	Get func(context.Context, chat.File) (io.ReadCloser, error)
}

// Sources are asked in their order.
type Sources []Source

// InBackup is the files whose bytes a backup holds.
func InBackup(name string, b *backup.Backup) Source {
	return Source{name, func(_ context.Context, f chat.File) (io.ReadCloser, error) {
		r, err := b.OpenFile(f)
		// age decrypts whole chunks for each read
		return io.NopCloser(bufio.NewReaderSize(r, int(min(f.Size, 1<<20)))), err
	}}
}

// NoCopy is why a file is missing if every source has answered, and none has it.
const NoCopy = "no copy was found"

// try has use read the file from each source in turn, until a copy is good. Otherwise it says why none is. The error is
// one of use that no source has caused. r fails instead of completing a wrong file; raw is what the source gave.
func (sources Sources) try(
	ctx context.Context, f chat.File, use func(raw io.ReadCloser, r io.Reader) error,
) (why string, err error) {
	var faults []string
	for _, s := range sources {
		raw, fault := s.Get(ctx, f)
		if fault == nil {
			r := newChecked(ctx, f, raw)
			err := use(raw, r)
			_ = raw.Close() // it was only read
			if fault = r.fault; fault == nil {
				return "", err
			}
		}
		if ctx.Err() != nil {
			return "", context.Cause(ctx)
		}
		if !errors.Is(fault, fs.ErrNotExist) {
			faults = append(faults, s.Name+": "+fault.Error())
		}
	}
	if len(faults) == 0 {
		return NoCopy, nil
	}
	return strings.Join(faults, "; "), nil
}

var errWrong = errors.New("the copy is damaged")

// checked reads one file. It holds back the last bytes of a wrong one, so whoever knows the size never
// has a whole wrong file.
type checked struct {
	ctx   context.Context
	from  io.Reader
	want  chat.File
	left  int64
	sum   hash.Hash
	fault error // of the source
}

func newChecked(ctx context.Context, f chat.File, from io.Reader) *checked {
	return &checked{ctx: ctx, from: from, want: f, left: f.Size, sum: sha256.New()}
}

func (c *checked) Read(b []byte) (int, error) {
	if c.fault == nil {
		c.fault = c.ctx.Err()
	}
	if c.fault != nil {
		return 0, c.fault
	}
	if c.left == 0 {
		return 0, io.EOF
	}
	n, err := c.from.Read(b[:min(int64(len(b)), c.left)])
	c.sum.Write(b[:n])
	switch c.left -= int64(n); {
	case c.left == 0:
		if more, _ := c.from.Read(make([]byte, 1)); more > 0 || !bytes.Equal(c.sum.Sum(nil), c.want.Sum[:]) {
			c.fault = errWrong
		}
	case err == io.EOF:
		c.fault = errWrong
	default:
		c.fault = err
	}
	if c.fault != nil {
		return 0, c.fault
	}
	return n, nil
}

const (
	remoteSilence  = 20 * time.Second // after which another machine counts as gone
	remoteFailures = 3                // in a row, after which it is left alone …
	remotePause    = time.Minute      // … for so long
)

// Remote is a Source on another machine. It gives up on one that is silent, and does not wait for a dead
// one at each file.
func Remote(name string, get func(context.Context, chat.File) (io.ReadCloser, error)) Source {
	return Source{name, (&remote{get: get}).open}
}

type remote struct {
	get     func(context.Context, chat.File) (io.ReadCloser, error)
	failing atomic.Pointer[remoteFailure] // nil: the last attempt got an answer
}

type remoteFailure struct {
	err   error
	at    time.Time
	count int
}

func (s *remote) open(ctx context.Context, f chat.File) (io.ReadCloser, error) {
	if last := s.failing.Load(); last != nil && last.count >= remoteFailures && time.Since(last.at) < remotePause {
		return nil, last.err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	r := &remoteReader{source: s, ctx: ctx, cancel: cancel}
	err := r.await(func() (err error) {
		r.from, err = s.get(ctx, f)
		return err
	})
	if err != nil {
		cancel(nil)
		return nil, err
	}
	return r, nil
}

type remoteReader struct {
	source *remote
	from   io.ReadCloser
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// await limits the time of one step, and counts its failure.
func (r *remoteReader) await(step func() error) error {
	late := time.AfterFunc(remoteSilence, func() { r.cancel(fmt.Errorf("no answer for %v", remoteSilence)) })
	err := step()
	late.Stop()
	if err == nil || err == io.EOF || errors.Is(err, fs.ErrNotExist) {
		r.source.failing.Store(nil)
		return err
	}
	failure := &remoteFailure{err: err, at: time.Now(), count: 1}
	if r.ctx.Err() != nil {
		failure.err = context.Cause(r.ctx)
	}
	if last := r.source.failing.Load(); last != nil {
		failure.count += last.count
	}
	r.source.failing.Store(failure)
	return failure.err
}

func (r *remoteReader) Read(b []byte) (n int, err error) {
	err = r.await(func() error {
		n, err = r.from.Read(b)
		return err
	})
	return n, err
}

func (r *remoteReader) Close() error {
	defer r.cancel(nil)
	return r.from.Close()
}
