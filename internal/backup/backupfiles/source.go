package backupfiles

import (
	"bufio"
	"bytes"
	"cmp"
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
	"parley/internal/backup/objstore"
	"parley/realnet/backup"
)

// Source is a location that may hold copies of attachments.
type Source struct {
	Name string // shown in error messages
	// Get opens an unverified copy, or returns fs.ErrNotExist if the source has none.
	Get func(context.Context, chat.File) (io.ReadCloser, error)
}

// Sources is a list of sources, which are tried in order.
type Sources []Source

// BackupSource returns a Source for the attachments embedded in a backup.
func BackupSource(name string, b *backup.Backup) Source {
	return Source{name, func(_ context.Context, f chat.File) (io.ReadCloser, error) {
		r, err := b.OpenFile(f)
		// Use a large buffer, because age decrypts a whole chunk for every read.
		return io.NopCloser(bufio.NewReaderSize(r, int(min(f.Size, 1<<20)))), err
	}}
}

// NoCopy is the MissingFile.Why value when every source responded and none has the attachment.
const NoCopy = "no copy was found"

// readFirstValid calls use with the copy from each source in turn, until one is valid. If none is, why describes the
// failures. err is set only for cancellation, or an error from use that the source did not cause. raw is the source's
// own reader, and r wraps it and fails before completing a corrupt copy.
func (sources Sources) readFirstValid(
	ctx context.Context, f chat.File, use func(raw io.ReadCloser, r io.Reader) error,
) (why string, err error) {
	failure, err := sources.tryEachSource(ctx, f, use)
	return failure.Why, err
}

// tryEachSource implements readFirstValid. The failure's Why is empty if a copy is valid.
func (sources Sources) tryEachSource(
	ctx context.Context, f chat.File, use func(raw io.ReadCloser, r io.Reader) error,
) (failure MissingFile, err error) {
	var faults []string
	for _, s := range sources {
		raw, fault := s.Get(ctx, f)
		if fault == nil {
			r := newVerifyingReader(ctx, f, raw)
			err := use(raw, r)
			_ = raw.Close() // opened read-only
			if fault = r.sourceErr; fault == nil {
				return MissingFile{}, err
			}
		}
		if ctx.Err() != nil {
			return MissingFile{}, context.Cause(ctx)
		}
		if !errors.Is(fault, fs.ErrNotExist) {
			faults = append(faults, s.Name+": "+fault.Error())
		}
		service, isService := errors.AsType[*objstore.ServiceError](fault)
		failure.isTemporary = failure.isTemporary || (isService && service.IsTemporary)
	}
	failure.File = f
	failure.Why = cmp.Or(strings.Join(faults, "; "), NoCopy)
	return failure, nil
}

// isAboutOneFile reports whether an error comes from a source that is working, and says nothing about its other files.
func isAboutOneFile(err error) bool {
	if service, is := errors.AsType[*objstore.ServiceError](err); is && service.IsAboutObject {
		return true
	}
	return errors.Is(err, fs.ErrNotExist) || errors.As(err, new(*fs.PathError))
}

var errCorruptCopy = errors.New("the copy is corrupt")

// verifyingReader checks the size and SHA-256 of an attachment as it is read. It withholds the last bytes of a corrupt
// copy, so a consumer that knows the size never receives a complete corrupt file.
type verifyingReader struct {
	ctx       context.Context
	from      io.Reader
	want      chat.File
	remaining int64
	sum       hash.Hash
	sourceErr error // sticky read or verification error
}

func newVerifyingReader(ctx context.Context, f chat.File, from io.Reader) *verifyingReader {
	return &verifyingReader{ctx: ctx, from: from, want: f, remaining: f.Size, sum: sha256.New()}
}

func (c *verifyingReader) Read(b []byte) (int, error) {
	if c.sourceErr == nil {
		c.sourceErr = c.ctx.Err()
	}
	if c.sourceErr != nil {
		return 0, c.sourceErr
	}
	if c.remaining == 0 {
		return 0, io.EOF
	}
	n, err := c.from.Read(b[:min(int64(len(b)), c.remaining)])
	c.sum.Write(b[:n])
	switch c.remaining -= int64(n); {
	case c.remaining == 0:
		if more, _ := c.from.Read(make([]byte, 1)); more > 0 || !bytes.Equal(c.sum.Sum(nil), c.want.Sum[:]) {
			c.sourceErr = errCorruptCopy
		}
	case err == io.EOF:
		c.sourceErr = errCorruptCopy
	default:
		c.sourceErr = err
	}
	if c.sourceErr != nil {
		return 0, c.sourceErr
	}
	return n, nil
}

const (
	// remoteIdleTimeout is how long to wait for a remote source to respond or send more data.
	remoteIdleTimeout = 20 * time.Second
	// maxRemoteFailures is the number of consecutive failures after which a source is skipped.
	maxRemoteFailures = 3
	// remoteBackoff is how long a failing source is skipped.
	remoteBackoff = time.Minute
)

// RemoteSource returns a Source on another machine. It adds an idle timeout and a circuit breaker, so that an unreachable
// machine doesn't cost one timeout per attachment.
func RemoteSource(name string, get func(context.Context, chat.File) (io.ReadCloser, error)) Source {
	return Source{name, (&remoteSource{get: get}).open}
}

type remoteSource struct {
	get         func(context.Context, chat.File) (io.ReadCloser, error)
	lastFailure atomic.Pointer[remoteFailure] // nil if the last attempt got a response
}

type remoteFailure struct {
	err   error
	at    time.Time
	count int
}

func (s *remoteSource) open(ctx context.Context, f chat.File) (io.ReadCloser, error) {
	if last := s.lastFailure.Load(); last != nil && last.count >= maxRemoteFailures && isSourceStillSkipped(ctx, last.at) {
		return nil, last.err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	r := &remoteReader{source: s, ctx: ctx, cancel: cancel}
	err := r.runWithTimeout(func() (err error) {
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
	source *remoteSource
	from   io.ReadCloser
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// runWithTimeout runs step under remoteIdleTimeout and updates the source's count of consecutive failures.
func (r *remoteReader) runWithTimeout(step func() error) error {
	late := time.AfterFunc(remoteIdleTimeout, func() { r.cancel(fmt.Errorf("no answer for %v", remoteIdleTimeout)) })
	err := step()
	late.Stop()
	if err == nil || err == io.EOF || isAboutOneFile(err) {
		r.source.lastFailure.Store(nil)
		return err
	}
	failure := &remoteFailure{err: err, at: time.Now(), count: 1}
	if r.ctx.Err() != nil {
		failure.err = context.Cause(r.ctx)
	}
	if last := r.source.lastFailure.Load(); last != nil {
		failure.count += last.count
	}
	r.source.lastFailure.Store(failure)
	return failure.err
}

func (r *remoteReader) Read(b []byte) (n int, err error) {
	err = r.runWithTimeout(func() error {
		n, err = r.from.Read(b)
		return err
	})
	return n, err
}

func (r *remoteReader) Close() error {
	defer r.cancel(nil)
	return r.from.Close()
}
