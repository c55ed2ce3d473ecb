package realnet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"parley/core/replica"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// beginStream sees every call before its handler does.
func (s *Server) beginStream(ctx context.Context, info *tap.Info) (context.Context, error) {
	if info.FullMethodName != wire.Peers_Link_FullMethodName { // which may exchange keys in clear text: see peer_keys.go
		if err := s.checkClear(connOf(ctx)); err != nil {
			return ctx, status.Error(codes.FailedPrecondition, err.Error())
		}
	}
	countStream(ctx, info)
	s.countDetour(ctx, info.Header)
	return ctx, nil
}

// watchedDialer dials so that it comes out, at once, when nobody is there any more: the connection
// was refused, reset, or ended by the other side. A connection that we give up ourselves, because
// nothing came in time, says nothing about the other; nor does a TLS handshake that fails.
func watchedDialer(p *peer, bulk bool, gone func()) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := p.dial(ctx, address, bulk)
		if err != nil {
			if !errors.Is(err, context.Canceled) {
				p.noLink(dialTrouble(err))
			}
			if p.tlsError.Store(nil); errors.Is(err, syscall.ECONNREFUSED) {
				gone()
				p.dialed(replica.DialRefused, bulk)
			} else {
				p.dialFailed(err, bulk)
			}
			return nil, err
		}
		c, err := p.secure(ctx, conn)
		if err != nil {
			if p.tlsError.Load() == nil && ctx.Err() == nil { // else secure has said it
				p.noLink("connected, but the TLS handshake failed: " + dialTrouble(err))
			}
			if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) { // a port forwarder with no server behind it
				p.dialed(replica.DialRefused, bulk)
			} else {
				p.dialFailed(err, bulk)
			}
			return nil, err
		}
		p.dialed(replica.DialAccepted, bulk)
		if !bulk {
			p.quality.noteDial(conn)
		}
		c.Conn = &watchedConn{Conn: c.Conn, gone: sync.OnceFunc(gone)}
		return c, nil
	}
}

// dialTrouble is the same text for the same cause: that of a failed lookup or read has a new port each time.
func dialTrouble(err error) string {
	if lookup := (*net.DNSError)(nil); errors.As(err, &lookup) {
		return "the name " + lookup.Name + " does not resolve"
	}
	if op := (*net.OpError)(nil); errors.As(err, &op) && op.Source != nil {
		return op.Err.Error()
	}
	return err.Error()
}

// dialOnce makes one TLS connection to a server, and shows it a key.
func dialOnce(ctx context.Context, address string, own tls.Certificate, accept func([]*x509.Certificate) error) (cc *grpc.ClientConn, hangUp func(), err error) {
	conn, err := socket.Dial(socket.WithTimeout(ctx, new(socket.Timeout)), address)
	if err == nil {
		conn, err = startTLS(ctx, conn, address, trust.Key{}, accept, own)
	}
	if err != nil {
		return nil, nil, err
	}
	if cc, err = transport.DialPeerOnce(address, func(context.Context, string) (net.Conn, error) { return conn, nil }); err != nil {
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
	if socket.HungUp(err) {
		c.gone()
	}
	return n, err
}
