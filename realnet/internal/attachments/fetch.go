package attachments

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/transfer"
	"parley/realnet/wire"
)

// This file implements both ends of copying a file between servers. The host dials and authenticates the connection.
//
// A fetch is cancelled if the peer pauses for too long or sends too slowly. Concurrent fetches on a slow link could
// then all time out indefinitely, so each timeout doubles the time allowed for later fetches from that peer.

// fetchStallTimeout is how long a peer may send nothing during a fetch, before any backoff.
const fetchStallTimeout = 30 * time.Second

// ServeFetch sends this server's copy of a file to a peer, which the caller has authenticated.
func (s *Service) ServeFetch(r *wire.FetchFileRequest, stream grpc.ServerStream) error {
	key, ok := chat.ParseFileKey(r.GetKey())
	if !ok || r.GetSize() <= 0 {
		return status.Error(codes.InvalidArgument, "the file's key or size is invalid")
	}
	err := s.sendCopy(stream, key, r.GetSize())
	switch {
	case errors.Is(err, blob.ErrCorrupt), errors.Is(err, fs.ErrNotExist):
		s.reportBadCopy(key)
		return status.Errorf(codes.NotFound, "%s has no valid copy of the file", s.host.ID().String())
	case err != nil:
		return status.Error(codes.Internal, publicErrorText(err))
	}
	return nil
}

func (s *Service) sendCopy(stream grpc.ServerStream, key chat.FileKey, size int64) error {
	r, err := s.store.OpenUnlessStalled(&s.store.Reads, key, size)
	if err != nil {
		return err
	}
	defer r.Close()
	s.countSending(key.Sum, 1)
	defer s.countSending(key.Sum, -1)
	slowReader := newSlowReaderTimer(s.host.ConnOf(stream.Context()))
	defer slowReader.stop()
	return SendParts(r, func(data []byte) error {
		// This deadline is later than the fetching server's longest timeout.
		_ = slowReader.setDeadline(time.Now().Add(2 * fetchStallTimeout << maxTimeoutDoublings))
		return stream.SendMsg(&wire.FilePart{Data: data})
	})
}

var partBuffers = sync.Pool{New: func() any { return new([wire.PartSize]byte) }}

// SendParts passes all of r to send, in parts of at most wire.PartSize bytes. send must not retain the data.
func SendParts(r io.Reader, send func(data []byte) error) error {
	buffer := partBuffers.Get().(*[wire.PartSize]byte)
	defer partBuffers.Put(buffer)
	for {
		n, err := r.Read(buffer[:])
		if n > 0 {
			if err := send(buffer[:n]); err != nil {
				return err
			}
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// slowReaderTimer closes a connection whose other end reads too slowly. Nothing else unblocks a waiting SendMsg or
// frees the data that gRPC has buffered for it.
type slowReaderTimer struct{ timer *time.Timer }

func newSlowReaderTimer(conn Conn) slowReaderTimer {
	c := slowReaderTimer{time.AfterFunc(time.Hour, func() { _ = conn.Close() })}
	c.stop()
	return c
}

func (c slowReaderTimer) stop() { c.timer.Stop() }

// setDeadline sets the time at which the connection is closed. The zero time clears the deadline.
func (c slowReaderTimer) setDeadline(deadline time.Time) error {
	c.stop()
	if !deadline.IsZero() {
		c.timer.Reset(time.Until(deadline))
	}
	return nil
}

var (
	// ErrUnreachable means that a fetch failed because there is no working connection to the peer.
	ErrUnreachable  = errors.New("the server cannot be reached")
	errFetchStalled = fmt.Errorf("the server sent nothing for %v, or less than %d KiB a second",
		fetchStallTimeout, transfer.MinRate>>10)
)

// Fetch requests a file from a member and waits for the first data. Fetch and the returned reader fail with
// fs.ErrNotExist if the member has no intact copy, and with another error if the member stalls. The caller must verify
// the data.
func Fetch(ctx context.Context, cc *grpc.ClientConn, key chat.FileKey, size int64) (io.ReadCloser, error) {
	return FetchAdaptively(ctx, cc, key, size, new(atomic.Int32))
}

// maxTimeoutDoublings limits the timeout's backoff. A factor of 16 lets a replica's twelve concurrent fetches share a
// link that is barely fast enough for one.
const maxTimeoutDoublings = 4

// FetchAdaptively is like Fetch, but doubles its timeout for each earlier stall. All fetches from one peer must share
// the stalls counter.
func FetchAdaptively(ctx context.Context, cc grpc.ClientConnInterface, key chat.FileKey, size int64,
	stalls *atomic.Int32) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	r := &fetchReader{ctx: ctx, cancel: cancel, budget: transfer.TimeBudget{MaxStall: fetchStallTimeout}, stalls: stalls,
		timeoutDoublings: stalls.Load()}
	r.part = wire.Part{Frame: &r.frame, MaxBytes: wire.MaxFrame}
	r.stallTimer = time.AfterFunc(fetchStallTimeout<<r.timeoutDoublings, func() {
		stalls.CompareAndSwap(r.timeoutDoublings, min(r.timeoutDoublings+1, maxTimeoutDoublings))
		cancel(errFetchStalled)
	})
	var err error
	if r.stream, err = wire.NewPeersClient(cc).FetchFile(
		ctx, &wire.FetchFileRequest{Key: key.String(), Size: size},
	); err != nil {
		err = r.translateError(err)
	} else {
		err = r.next()
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// fetchReader reads a file from a peer's stream.
type fetchReader struct {
	ctx        context.Context
	cancel     context.CancelCauseFunc
	stream     grpc.ClientStream
	stallTimer *time.Timer
	budget     transfer.TimeBudget
	part       wire.Part
	frame      wire.FilePart // frame.Data is the unread data

	// stalls is shared by all fetches from one peer. A stalled fetch increments it, which doubles the time that later
	// fetches may take. A fetch that completes without a long wait resets it.
	stalls           *atomic.Int32
	timeoutDoublings int32 // the value of stalls when this fetch started
	longestWait      time.Duration
}

// next receives the next part, and cancels the fetch if that takes too long.
func (r *fetchReader) next() error {
	begin := time.Now()
	r.stallTimer.Reset(r.budget.Remaining() << r.timeoutDoublings)
	err := r.stream.RecvMsg(&r.part)
	r.stallTimer.Stop()
	waited := time.Since(begin)
	r.budget.Record(len(r.frame.Data), waited>>r.timeoutDoublings)
	r.longestWait = max(r.longestWait, waited)
	if err == io.EOF && r.longestWait < fetchStallTimeout/4 {
		r.stalls.Store(0)
	}
	if err != nil && err != io.EOF {
		return r.translateError(err)
	}
	return err
}

// translateError converts a gRPC error to the error that Fetch returns.
func (r *fetchReader) translateError(err error) error {
	switch why := status.Convert(err); {
	case r.ctx.Err() != nil:
		return context.Cause(r.ctx)
	case why.Code() == codes.NotFound:
		return fs.ErrNotExist
	case why.Code() == codes.Unavailable:
		return ErrUnreachable // the server's status explains why the link is down
	default:
		return errors.New(why.Message())
	}
}

func (r *fetchReader) Read(b []byte) (int, error) {
	for len(r.frame.Data) == 0 {
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	n := copy(b, r.frame.Data)
	r.frame.Data = r.frame.Data[n:]
	return n, nil
}

func (r *fetchReader) Close() error {
	r.stallTimer.Stop()
	r.cancel(nil)
	return nil
}
