// Package transport sets up client and server connections: TLS with keys that the caller verifies, and gRPC with
// settings that match at both ends.
package transport

import (
	"context"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"parley/realnet/internal/socket"
	"parley/realnet/wire"
)

// This file overrides gRPC's defaults with settings that suit Parley's traffic.

// The buffers are small, because each of thousands of connections holds a read buffer, and after a commit also a write
// buffer. Most frames are short, long frames bypass the buffer, and TLS does its own buffering.
const (
	readBuffer  = 1 << 10
	writeBuffer = 8 << 10
)

// A server's limits for one session. Well-behaved clients that share a session stay within them.
const (
	MaxFeeds     = 4096
	MaxOpenCalls = 16 << 10 // calls awaiting a response
)

// Flow-control windows are static, because gRPC would otherwise send pings to estimate them.
const (
	StreamWindow = 1 << 20
	ConnWindow   = 4 << 20
)

// ServerOptions returns the gRPC options for a server that closes a connection after it has had no stream for idle.
// gRPC sends the keepalive pings, but the server needs a socket.Watchdog to close a silent connection promptly.
func ServerOptions(idle time.Duration) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(wire.Codec{}),
		grpc.MaxRecvMsgSize(wire.MaxFrame), grpc.MaxSendMsgSize(wire.MaxServerFrame),
		grpc.MaxConcurrentStreams(maxStreams), grpc.ConnectionTimeout(maxDeadline),
		grpc.MaxHeaderListSize(16 << 10),
		grpc.StaticStreamWindowSize(StreamWindow), grpc.StaticConnWindowSize(ConnWindow),
		grpc.ReadBufferSize(readBuffer), grpc.WriteBufferSize(writeBuffer),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: socket.PingAfter, Timeout: socket.MaxTimeout,
			MaxConnectionIdle: idle}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime: 5 * time.Second, PermitWithoutStream: true,
		}),
		grpc.WaitForHandlers(true),
	}
}

// maxStreams is how many sessions one TCP connection may carry.
const maxStreams = 4096

// DialPeer returns a gRPC connection to another server. It doesn't block, and reconnects indefinitely. dial must return
// a *Conn, and must pass its context to socket.Dial, which closes the connection if the other server stops responding.
func DialPeer(address string, dial func(context.Context, string) (net.Conn, error)) (*grpc.ClientConn, error) {
	timeout := new(socket.Timeout)
	return DialPeerOnce(address, withDeadlines(func(ctx context.Context, address string) (net.Conn, error) {
		return dial(socket.WithTimeout(ctx, timeout), address)
	}))
}

// DialPeerOnce is like DialPeer, but sets no deadlines of its own. It is for a single call whose context has a
// deadline.
func DialPeerOnce(address string, dial func(context.Context, string) (net.Conn, error)) (*grpc.ClientConn, error) {
	return newClient(address, dial, grpc.WithTransportCredentials(dialerCredentials{insecure.NewCredentials()}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time: socket.PingAfter, Timeout: socket.MaxTimeout, PermitWithoutStream: true,
		}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec{}),
			grpc.MaxCallRecvMsgSize(wire.MaxFrame), grpc.MaxCallSendMsgSize(wire.MaxFrame)))
}

// SmallBuffers returns the dial options for a connection that only one client uses.
func SmallBuffers() []grpc.DialOption {
	return []grpc.DialOption{grpc.WithReadBufferSize(readBuffer), grpc.WithWriteBufferSize(writeBuffer)}
}
