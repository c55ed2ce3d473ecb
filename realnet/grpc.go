package realnet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"parley/realnet/wire"
)

// gRPC's defaults were made for someone else's network; these are ours. (docs: dependencies)

// Each of a thousand connections holds a buffer to read, and after a commit one to write. Most frames are short, long ones are read
// past the buffer, and TLS has buffers of its own.
const (
	readBuffer  = 1 << 10
	writeBuffer = 8 << 10
)

func serverOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(wire.Codec{}),
		grpc.MaxRecvMsgSize(wire.MaxFrame), grpc.MaxSendMsgSize(wire.MaxServerFrame),
		grpc.MaxConcurrentStreams(maxStreams), grpc.ConnectionTimeout(5 * time.Second),
		grpc.MaxHeaderListSize(16 << 10),
		// Static windows: gRPC would otherwise ping to estimate them.
		grpc.InitialWindowSize(1 << 20), grpc.InitialConnWindowSize(4 << 20),
		grpc.ReadBufferSize(readBuffer), grpc.WriteBufferSize(writeBuffer),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 10 * time.Second, Timeout: 3 * time.Second, MaxConnectionIdle: loginWithin}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime: 5 * time.Second, PermitWithoutStream: true,
		}),
		grpc.WaitForHandlers(true),
	}
}

// beginStream sees every call before its handler does.
func (s *Server) beginStream(ctx context.Context, info *tap.Info) (context.Context, error) {
	if info.FullMethodName != wire.Peers_Link_FullMethodName { // which may exchange keys in clear text: see peerkeys.go
		if err := s.checkClear(connOf(ctx)); err != nil {
			return ctx, status.Error(codes.FailedPrecondition, err.Error())
		}
	}
	countStream(ctx, info)
	return ctx, nil
}

// maxStreams is how many sessions one TCP connection may carry.
const maxStreams = 4096

// dialPeer makes a connection to another server. It does not wait, and goes on trying for ever.
func dialPeer(address string, dial func(context.Context, string) (net.Conn, error)) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(dialerCredentials{insecure.NewCredentials()}), grpc.WithContextDialer(dial),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: minBackoff, Multiplier: 1.6, Jitter: 0.2, MaxDelay: maxBackoff},
			MinConnectTimeout: connectWithin,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time: 10 * time.Second, Timeout: 3 * time.Second, PermitWithoutStream: true,
		}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec{}),
			grpc.MaxCallRecvMsgSize(wire.MaxFrame), grpc.MaxCallSendMsgSize(wire.MaxFrame)),
		grpc.WithInitialWindowSize(1<<20), grpc.WithInitialConnWindowSize(4<<20),
		grpc.WithIdleTimeout(0), grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(), grpc.WithNoProxy())
}

const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second

	connectWithin = 2 * time.Second // three round trips: TCP, TLS and HTTP/2
)

// watchedDialer dials so that it comes out, at once, when nobody is there any more: the connection
// was refused, reset, or ended by the other side. A connection that we give up ourselves, because
// nothing came in time, says nothing about the other; nor does a TLS handshake that fails.
func watchedDialer(p *peer, gone func()) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		var dialer net.Dialer
		conn, err := dialer.DialContext(ctx, "tcp", address)
		if err != nil {
			if !errors.Is(err, context.Canceled) {
				p.noLink(dialTrouble(err))
			}
			if p.tlsError.Store(nil); errors.Is(err, syscall.ECONNREFUSED) {
				gone()
			}
			return nil, err
		}
		c, err := p.secure(ctx, newRawConn(conn))
		if err != nil {
			return nil, err
		}
		c.Conn = &watchedConn{Conn: c.Conn, gone: sync.OnceFunc(gone)}
		return c, nil
	}
}

// dialTrouble is the same text for the same cause: that of a failed lookup has a new port each time.
func dialTrouble(err error) string {
	if lookup := (*net.DNSError)(nil); errors.As(err, &lookup) {
		return "the name " + lookup.Name + " does not resolve"
	}
	return err.Error()
}

// dialOnce makes one TLS connection to a server, and shows it a key.
func dialOnce(ctx context.Context, address string, own tls.Certificate, accept func([]*x509.Certificate) error) (cc *grpc.ClientConn, hangUp func(), err error) {
	ctx, stop := context.WithTimeout(ctx, connectWithin)
	defer stop()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		conn, err = startTLS(ctx, conn, address, Key{}, accept, own)
	}
	if err != nil {
		return nil, nil, err
	}
	if cc, err = dialPeer(address, func(context.Context, string) (net.Conn, error) { return conn, nil }); err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	return cc, func() { _, _ = cc.Close(), conn.Close() }, nil
}

type watchedConn struct {
	net.Conn
	gone func()
}

func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if hungUp(err) {
		c.gone()
	}
	return n, err
}
