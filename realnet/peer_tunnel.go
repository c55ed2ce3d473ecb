package realnet

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/raft"
	"parley/realnet/internal/socket"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// A tunnel carries the bytes of one connection between two members through a third, the relay. TLS runs from end to
// end, so the relay can neither read nor forge them, and the target may run any version that has a key. Both hops are
// direct connections, which rules out loops.

const tunnelFrameBytes = 32 << 10

// Tunnel implements wire.PeersServer. It relays only for members, and only to the addresses of members.
func (s *Server) Tunnel(stream grpc.BidiStreamingServer[wire.TunnelFrame, wire.TunnelFrame]) error {
	ctx := stream.Context()
	member, ok := s.memberWithKey(connOf(ctx).shown())
	if !ok {
		connOf(ctx).keepPace(ctx, 1)
		return status.Errorf(codes.PermissionDenied, "%s relays only for the members of its cluster",
			serverdir.NodeName(s.home.ID))
	}
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	target := s.roster.peer(raft.ID(first.GetTo()))
	if target == nil || target.main.directLink() == nil {
		return status.Errorf(codes.Unavailable, "%s is not connected to n%d", serverdir.NodeName(s.home.ID), first.GetTo())
	}
	// This connection and the caller's link each close when their peer stops responding, so the tunnel
	// needs no timeout.
	conn, err := socket.Dial(socket.WithTimeout(s.onHost(ctx), &target.timeout), target.address())
	if err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	s.streams.Go(func() {
		defer conn.Close()
		select {
		case <-ctx.Done(): // also when this handler returns
		case <-member.Done():
		case <-s.ending:
		}
	})
	s.streams.Go(func() {
		defer conn.Close()
		for f, err := stream.Recv(); err == nil; f, err = stream.Recv() {
			if _, err := conn.Write(f.GetData()); err != nil {
				return
			}
		}
	})
	buffer := make([]byte, tunnelFrameBytes)
	for n := 0; err == nil; n, err = conn.Read(buffer) { // the first frame is empty
		if err := stream.Send(&wire.TunnelFrame{Data: buffer[:n]}); err != nil {
			return err
		}
	}
	return nil
}

// openTunnel opens a tunnel on an existing connection to the relay. As with a dial, ctx has no effect
// once it has returned.
func (d *detour) openTunnel(ctx context.Context, to raft.ID, bulk bool) (net.Conn, error) {
	link := d.relay.main.directLink()
	if bulk {
		link = d.relay.bulk.directLink()
	}
	if link == nil {
		return nil, errors.New("not connected to the relay " + serverdir.NodeName(d.relay.id))
	}
	open, end := context.WithCancel(d.ctx)
	defer context.AfterFunc(ctx, end)()
	expiry := time.AfterFunc(maxRouteCheckTimeout, end)
	defer expiry.Stop()
	stream, err := wire.NewPeersClient(link.conn).Tunnel(open)
	if err == nil {
		_ = stream.Send(&wire.TunnelFrame{To: uint64(to)}) // Recv reports a failure
		_, err = stream.Recv()
	}
	if err != nil {
		end()
		return nil, err
	}
	return &tunnelConn{stream: stream, cancel: end, expiry: expiry}, nil
}

// tunnelConn is the dialer's end of a tunnel, for use below TLS, which serializes reads and serializes writes. It has a
// single deadline, whose expiry closes it. That is sufficient because TLS and gRPC set deadlines only while they close
// a connection.
type tunnelConn struct {
	stream wire.Peers_TunnelClient
	cancel context.CancelFunc
	expiry *time.Timer // calls cancel
	unread []byte
}

func (c *tunnelConn) Read(b []byte) (int, error) {
	for len(c.unread) == 0 {
		f, err := c.stream.Recv()
		if err != nil {
			return 0, err
		}
		c.unread = f.GetData()
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *tunnelConn) Write(b []byte) (n int, err error) {
	for part := range slices.Chunk(b, tunnelFrameBytes) {
		if err := c.stream.Send(&wire.TunnelFrame{Data: part}); err != nil { // the codec copies part
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

func (c *tunnelConn) Close() error {
	c.expiry.Stop()
	c.cancel()
	return nil
}

func (c *tunnelConn) SetDeadline(t time.Time) error {
	c.expiry.Stop()
	if !t.IsZero() {
		c.expiry.Reset(time.Until(t))
	}
	return nil
}

func (c *tunnelConn) SetReadDeadline(t time.Time) error  { return c.SetDeadline(t) }
func (c *tunnelConn) SetWriteDeadline(t time.Time) error { return c.SetDeadline(t) }
func (c *tunnelConn) LocalAddr() net.Addr                { return &net.UnixAddr{Name: "tunnel"} }
func (c *tunnelConn) RemoteAddr() net.Addr               { return &net.UnixAddr{Name: "tunnel"} }
