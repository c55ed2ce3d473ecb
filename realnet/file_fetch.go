package realnet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/disk"
	"parley/internal/host"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transfer"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// How a member fetches a file from another. Both show their keys in TLS. Each has learnt the other's in the handshake
// of a link, or from the configuration, so there is no further proof. The connection carries nothing but files, and
// Raft never waits behind one.

// FetchFile implements the wire's Peers.
func (s *Server) FetchFile(r *wire.FetchFileRequest, stream grpc.ServerStreamingServer[wire.FilePart]) error {
	conn := connOf(stream.Context())
	member, ok := s.memberShowing(conn.shown())
	if !ok {
		conn.keepPace(stream.Context(), 1)
		return status.Errorf(codes.PermissionDenied, "%s gives files only to the members of its cluster",
			NodeName(s.home.ID))
	}
	s.guests.exempt(conn)
	conn.watchdog.Adapt(&s.files.fetchTimeout)
	conn.pacer.CompareAndSwap(nil, socket.NewPacer(conn.Conn))
	defer context.AfterFunc(member, func() { _ = conn.Close() })()
	key, ok := chat.ParseFileKey(r.GetKey())
	if !ok || r.GetSize() <= 0 {
		return status.Error(codes.InvalidArgument, "the key or the size of the file is bad")
	}
	err := s.files.sendCopy(stream, key, r.GetSize())
	switch {
	case errors.Is(err, blob.ErrDamaged), errors.Is(err, fs.ErrNotExist):
		s.files.suspect(key)
		return status.Errorf(codes.NotFound, "%s has no good copy of the file", NodeName(s.home.ID))
	case err != nil:
		return status.Error(codes.Internal, plainly(err))
	}
	return nil
}

// memberShowing finds the member that has a key, which may be this server. The context ends when it is no
// member any more.
func (s *Server) memberShowing(key trust.Key) (context.Context, bool) {
	if !fingerprint.Known(key) {
		return nil, false
	}
	for id, p := range *s.roster.peers.Load() {
		if s.keys.of(id) == key {
			return p.member, true
		}
	}
	return s.files.ctx, s.keys.of(s.home.ID) == key // a tool in this server's directory
}

func (f *files) sendCopy(stream grpc.ServerStream, key chat.FileKey, size int64) error {
	r, err := f.store.OpenUnlessStalled(&f.store.Reads, key, size)
	if err != nil {
		return err
	}
	defer r.Close()
	f.countSending(key.Sum, 1)
	defer f.countSending(key.Sum, -1)
	cut := newCutter(connOf(stream.Context()))
	defer cut.stop()
	return sendParts(r, func(data []byte) error {
		_ = cut.at(time.Now().Add(2 * stallWithin << maxFetchStalls)) // later than the other end gives up
		return stream.SendMsg(&wire.FilePart{Data: data})
	})
}

var partBuffers = sync.Pool{New: func() any { return new([wire.PartSize]byte) }}

// sendParts gives all of r to send, which must not keep the data.
func sendParts(r io.Reader, send func(data []byte) error) error {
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

func newCutter(conn *guestConn) cutter {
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

// fileConn is the connection on which a server fetches files from one peer.
type fileConn struct {
	mu     disk.Mutex       // closing cc can take seconds
	cc     *grpc.ClientConn // nil: there is none now
	dialed memberTarget

	stalls atomic.Int32 // see fetchedFile
}

// get makes a new connection if there is none, or if the peer has another address or key.
func (c *fileConn) get(p *peer) (cc *grpc.ClientConn, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := memberTarget{p.address(), p.server.keys.of(p.id)}
	if c.cc != nil && c.dialed == to {
		return c.cc, nil
	}
	if p.member.Err() != nil {
		return nil, errNoMember
	}
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return p.connect(ctx, to, true) }
	if cc, err = transport.DialPeer(to.address, dial); err != nil {
		return nil, err
	}
	if c.cc != nil {
		_ = c.cc.Close()
	}
	c.cc = cc
	c.dialed = to
	return cc, nil
}

// hangUp closes the connection if it is that one, or whichever it is if that is nil.
func (c *fileConn) hangUp(cc *grpc.ClientConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cc != nil && (cc == nil || cc == c.cc) {
		_ = c.cc.Close()
		c.cc = nil
	}
}

var errNoMember = errors.New("it is no member any more")

// fetchFrom is fetchFile from a peer.
func (s *Server) fetchFrom(ctx context.Context, id raft.ID, key chat.FileKey, size int64) (r io.ReadCloser, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("fetch from %s: %w", NodeName(id), err)
		}
	}()
	p := s.roster.peer(id)
	if p == nil {
		return nil, errNoMember
	}
	cc, err := p.files.get(p)
	if err != nil {
		return nil, err
	}
	if r, err = fetchAdaptively(ctx, cc, key, size, &p.files.stalls); errors.Is(err, errUnreachable) {
		p.files.hangUp(cc) // gRPC would wait before it dials again, and the replica has its own pauses
	}
	return r, err
}

// dialMember makes a connection to the server that has a key, and shows it another member's. It does not wait.
func dialMember(from host.Host, address string, key trust.Key, own tls.Certificate) (*grpc.ClientConn, error) {
	to := memberTarget{address, key}
	return transport.DialPeer(address, func(ctx context.Context, _ string) (net.Conn, error) {
		return to.connect(host.With(ctx, from), own)
	})
}

// memberTarget is a member as it is known at one moment.
type memberTarget struct {
	address string
	key     trust.Key
}

// connect fails unless the server shows the member's key.
func (to memberTarget) connect(ctx context.Context, own tls.Certificate) (net.Conn, error) {
	conn, err := socket.Dial(ctx, to.address)
	if err != nil {
		return nil, err
	}
	return to.secure(ctx, conn, own)
}

// secure is the TLS step of connect.
func (to memberTarget) secure(ctx context.Context, conn net.Conn, own tls.Certificate) (net.Conn, error) {
	return startTLS(ctx, conn, to.address, to.key, func(certs []*x509.Certificate) error {
		if fingerprint.Of(certs[0]) != to.key {
			return wrongKey(to.address, certs[0], to.key, "")
		}
		return nil
	}, own)
}

var (
	errUnreachable  = errors.New("the server cannot be reached")
	errFetchStalled = fmt.Errorf("the server sent nothing for %v, or less than %d KiB a second",
		stallWithin, transfer.SlowestRate>>10)
)

// fetchFile asks a member for a file, and waits for the first bytes. It and its reads fail with fs.ErrNotExist if the
// member has no good copy, and otherwise if it stalls. The caller verifies the bytes.
func fetchFile(ctx context.Context, cc *grpc.ClientConn, key chat.FileKey, size int64) (io.ReadCloser, error) {
	return fetchAdaptively(ctx, cc, key, size, new(atomic.Int32))
}

// maxFetchStalls lets the twelve concurrent fetches of a replica share a link that barely suffices for one.
const maxFetchStalls = 4

// fetchAdaptively is fetchFile with a timeout that depends on earlier fetches.
func fetchAdaptively(ctx context.Context, cc grpc.ClientConnInterface, key chat.FileKey, size int64,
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
		return errUnreachable // status says why there is no link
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
