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

// stallWithin is how long a peer may send nothing during a fetch, before the timeout adapts.
const stallWithin = 30 * time.Second

// ServeFetch sends this server's copy of a file to a peer, which the caller has authenticated.
func (f *Service) ServeFetch(r *wire.FetchFileRequest, stream grpc.ServerStream) error {
	key, ok := chat.ParseFileKey(r.GetKey())
	if !ok || r.GetSize() <= 0 {
		return status.Error(codes.InvalidArgument, "the key or the size of the file is bad")
	}
	err := f.sendCopy(stream, key, r.GetSize())
	switch {
	case errors.Is(err, blob.ErrDamaged), errors.Is(err, fs.ErrNotExist):
		f.suspect(key)
		return status.Errorf(codes.NotFound, "%s has no good copy of the file", f.host.ID().String())
	case err != nil:
		return status.Error(codes.Internal, plainly(err))
	}
	return nil
}

func (f *Service) sendCopy(stream grpc.ServerStream, key chat.FileKey, size int64) error {
	r, err := f.store.OpenUnlessStalled(&f.store.Reads, key, size)
	if err != nil {
		return err
	}
	defer r.Close()
	f.countSending(key.Sum, 1)
	defer f.countSending(key.Sum, -1)
	cut := newCutter(f.host.ConnOf(stream.Context()))
	defer cut.stop()
	return SendParts(r, func(data []byte) error {
		_ = cut.at(time.Now().Add(2 * stallWithin << maxFetchStalls)) // later than the other end gives up
		return stream.SendMsg(&wire.FilePart{Data: data})
	})
}

var partBuffers = sync.Pool{New: func() any { return new([wire.PartSize]byte) }}

// SendParts gives all of r to send, which must not keep the data.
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

// cutter closes a connection whose other end reads too slowly. Nothing else ends a SendMsg that waits, or frees what
// gRPC holds for it.
type cutter struct{ timer *time.Timer }

func newCutter(conn Conn) cutter {
	c := cutter{time.AfterFunc(time.Hour, func() { _ = conn.Close() })}
	c.stop()
	return c
}

func (c cutter) stop() { c.timer.Stop() }

// at sets the time of the cut; the zero time is none.
func (c cutter) at(deadline time.Time) error {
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
		stallWithin, transfer.SlowestRate>>10)
)

// Fetch asks a member for a file, and waits for the first bytes. It and its reads fail with fs.ErrNotExist if the
// member has no good copy, and otherwise if it stalls. The caller verifies the bytes.
func Fetch(ctx context.Context, cc *grpc.ClientConn, key chat.FileKey, size int64) (io.ReadCloser, error) {
	return FetchAdaptively(ctx, cc, key, size, new(atomic.Int32))
}

// maxFetchStalls lets the twelve concurrent fetches of a replica share a link that barely suffices for one.
const maxFetchStalls = 4

// FetchAdaptively is Fetch with a timeout that depends on earlier fetches.
func FetchAdaptively(ctx context.Context, cc grpc.ClientConnInterface, key chat.FileKey, size int64,
	stalls *atomic.Int32) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	r := &fetchedFile{ctx: ctx, cancel: cancel, pace: transfer.Pace{Pause: stallWithin}, stalls: stalls,
		doublings: stalls.Load()}
	r.part = wire.Part{Frame: &r.frame, Most: wire.MaxFrame}
	r.stalled = time.AfterFunc(stallWithin<<r.doublings, func() {
		stalls.CompareAndSwap(r.doublings, min(r.doublings+1, maxFetchStalls))
		cancel(errFetchStalled)
	})
	var err error
	if r.stream, err = wire.NewPeersClient(cc).FetchFile(
		ctx, &wire.FetchFileRequest{Key: key.String(), Size: size},
	); err != nil {
		err = r.explain(err)
	} else {
		err = r.next()
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

type fetchedFile struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	stream  grpc.ClientStream
	stalled *time.Timer
	pace    transfer.Pace
	part    wire.Part
	frame   wire.FilePart // its data is what has not been read yet

	// All fetches from one peer share stalls. A stalled fetch raises it, which doubles the time that later fetches may
	// take. A fetch that completes without a long wait resets it.
	stalls      *atomic.Int32
	doublings   int32 // stalls when this fetch began
	longestWait time.Duration
}

func (r *fetchedFile) next() error {
	begin := time.Now()
	r.stalled.Reset(r.pace.Left() << r.doublings)
	err := r.stream.RecvMsg(&r.part)
	r.stalled.Stop()
	waited := time.Since(begin)
	r.pace.Moved(len(r.frame.Data), waited>>r.doublings)
	r.longestWait = max(r.longestWait, waited)
	if err == io.EOF && r.longestWait < stallWithin/4 {
		r.stalls.Store(0)
	}
	if err != nil && err != io.EOF {
		return r.explain(err)
	}
	return err
}

func (r *fetchedFile) explain(err error) error {
	switch why := status.Convert(err); {
	case r.ctx.Err() != nil:
		return context.Cause(r.ctx)
	case why.Code() == codes.NotFound:
		return fs.ErrNotExist
	case why.Code() == codes.Unavailable:
		return ErrUnreachable // status says why there is no link
	default:
		return errors.New(why.Message())
	}
}

func (r *fetchedFile) Read(b []byte) (int, error) {
	for len(r.frame.Data) == 0 {
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	n := copy(b, r.frame.Data)
	r.frame.Data = r.frame.Data[n:]
	return n, nil
}

func (r *fetchedFile) Close() error {
	r.stalled.Stop()
	r.cancel(nil)
	return nil
}
