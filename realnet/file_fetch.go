package realnet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/sys/disk"
	"parley/internal/sys/host"
	"parley/realnet/internal/attachments"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file fetches attachments from other members. Mutual TLS is the only authentication needed, because each side
// already knows the other's key from a link handshake or from the configuration. Attachments use a dedicated
// connection, so Raft messages never queue behind them.

// FetchFile implements wire.PeersServer.
func (s *Server) FetchFile(r *wire.FetchFileRequest, stream grpc.ServerStreamingServer[wire.FilePart]) error {
	conn := connOf(stream.Context())
	member, ok := s.memberWithKey(conn.shown())
	if !ok {
		conn.keepPace(stream.Context(), 1)
		return status.Errorf(codes.PermissionDenied, "%s serves files only to members of its cluster",
			serverdir.NodeName(s.home.ID))
	}
	s.guests.exemptFromLimits(conn)
	conn.watchdog.Adapt(&s.files.FetchTimeout)
	conn.pacer.CompareAndSwap(nil, socket.NewPacer(conn.Conn))
	defer context.AfterFunc(member, func() { _ = conn.Close() })()
	return s.files.ServeFetch(r, stream)
}

// memberWithKey reports whether key belongs to a member, which may be this server. For a peer, the returned context is
// cancelled when the peer is removed.
func (s *Server) memberWithKey(key trust.Key) (context.Context, bool) {
	if !fingerprint.IsSet(key) {
		return nil, false
	}
	for id, p := range *s.roster.peers.Load() {
		if s.keys.Of(id) == key {
			return p.member, true
		}
	}
	// A command-line tool that runs in this server's directory uses this server's key.
	return s.files.Context(), s.keys.Of(s.home.ID) == key
}

// fileConn is the connection on which this server fetches attachments from one peer.
type fileConn struct {
	mu     disk.Mutex       // closing cc can take seconds
	cc     *grpc.ClientConn // nil while there is no connection
	target memberTarget

	// stallCount counts the fetches from this peer that have stalled. attachments.FetchAdaptively doubles its timeout
	// for each.
	stallCount atomic.Int32
}

// get returns the connection. It dials a new one if there is none, or if the peer's address or key has changed.
func (c *fileConn) get(p *peer) (cc *grpc.ClientConn, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := memberTarget{p.address(), p.server.keys.Of(p.id)}
	if c.cc != nil && c.target == to {
		return c.cc, nil
	}
	if p.member.Err() != nil {
		return nil, errNotMember
	}
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return p.connect(ctx, to, true) }
	if cc, err = transport.DialPeer(to.address, dial); err != nil {
		return nil, err
	}
	if c.cc != nil {
		_ = c.cc.Close()
	}
	c.cc = cc
	c.target = to
	return cc, nil
}

// hangUp closes the current connection if it is cc. If cc is nil, it closes any current connection.
func (c *fileConn) hangUp(cc *grpc.ClientConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cc != nil && (cc == nil || cc == c.cc) {
		_ = c.cc.Close()
		c.cc = nil
	}
}

var errNotMember = errors.New("it is no longer a member")

// fetchFrom fetches an attachment from a peer over that peer's fileConn.
func (s *Server) fetchFrom(ctx context.Context, id raft.ID, key chat.FileKey, size int64) (r io.ReadCloser, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("fetch from %s: %w", serverdir.NodeName(id), err)
		}
	}()
	p := s.roster.peer(id)
	if p == nil {
		return nil, errNotMember
	}
	cc, err := p.files.get(p)
	if err != nil {
		return nil, err
	}
	if r, err = attachments.FetchAdaptively(ctx, cc, key, size, &p.files.stallCount); errors.Is(err, attachments.ErrUnreachable) {
		// Discard the connection to avoid gRPC's reconnection backoff. The replica has its own.
		p.files.hangUp(cc)
	}
	return r, err
}

// dialMember returns a lazily established connection to the member with the given key. own is the certificate of the
// member on whose behalf the caller connects.
func dialMember(from host.Host, address string, key trust.Key, own tls.Certificate) (*grpc.ClientConn, error) {
	to := memberTarget{address, key}
	return transport.DialPeer(address, func(ctx context.Context, _ string) (net.Conn, error) {
		return to.connect(host.With(ctx, from), own)
	})
}

// memberTarget is a snapshot of a member's address and key, used to dial it.
type memberTarget struct {
	address string
	key     trust.Key
}

// connect dials the member with TLS, and fails unless the server presents the expected key.
func (to memberTarget) connect(ctx context.Context, own tls.Certificate) (net.Conn, error) {
	conn, err := socket.Dial(ctx, to.address)
	if err != nil {
		return nil, err
	}
	return to.handshakeTLS(ctx, conn, own)
}

// handshakeTLS performs the TLS handshake on an open connection, and fails unless the member presents the expected key.
func (to memberTarget) handshakeTLS(ctx context.Context, conn net.Conn, own tls.Certificate) (net.Conn, error) {
	return startTLS(ctx, conn, to.address, to.key, func(certs []*x509.Certificate) error {
		if fingerprint.Of(certs[0]) != to.key {
			return wrongKeyError(to.address, certs[0], to.key, "")
		}
		return nil
	}, own)
}

// FilePeer is another member from which a command-line tool can fetch attachments.
type FilePeer struct {
	ID   raft.ID
	conn *filePeerConn
}

// filePeerConn is the connection of a FilePeer. The first Get dials it, using the host.Host in its context.
type filePeerConn struct {
	target  memberTarget
	ownCert tls.Certificate

	once sync.Once // sets cc or err
	cc   *grpc.ClientConn
	err  error
}

// DialFilePeers returns the other members whose keys are known. Each connects on first use, and authenticates with the
// key of the server in dir.
func DialFilePeers(dir string) (peers []FilePeer, err error) {
	h, err := serverdir.LoadHome(dir)
	if err != nil {
		return nil, err
	}
	keys, err := serverdir.LoadKeys(disk.System{}, dir, h)
	if err != nil {
		return nil, err
	}
	own, err := h.LoadCertificate()
	if err != nil {
		return nil, err
	}
	for _, m := range h.Servers() {
		if m.ID == h.ID || !fingerprint.IsSet(keys.Of(m.ID)) {
			continue
		}
		peers = append(peers, FilePeer{m.ID, &filePeerConn{target: memberTarget{m.Address, keys.Of(m.ID)}, ownCert: own}})
	}
	return peers, nil
}

// Get fetches the member's copy of an attachment, which the caller must verify. It returns fs.ErrNotExist if the member
// has no copy.
func (p FilePeer) Get(ctx context.Context, f chat.File) (io.ReadCloser, error) {
	c := p.conn
	c.once.Do(func() { c.cc, c.err = dialMember(host.From(ctx), c.target.address, c.target.key, c.ownCert) })
	if c.err != nil {
		return nil, fmt.Errorf("connect to %s: %w", serverdir.NodeName(p.ID), c.err)
	}
	return attachments.Fetch(ctx, c.cc, f.Key(), f.Size)
}

// Close closes the connection.
func (p FilePeer) Close() {
	c := p.conn
	c.once.Do(func() { c.err = net.ErrClosed })
	if c.err == nil {
		_ = c.cc.Close()
	}
}
