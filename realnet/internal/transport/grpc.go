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

// gRPC's defaults were made for someone else's network; these are ours. (docs: dependencies)

// Each of a thousand connections holds a buffer to read, and after a commit one to write. Most frames are short, long
// ones are read past the buffer, and TLS has buffers of its own.
const (
	readBuffer  = 1 << 10
	writeBuffer = 8 << 10
)

// What one session may hold at a server. Honest clients that share one keep within.
const (
	MaxFeeds     = 4096
	MaxOpenCalls = 16 << 10 // that are not answered
)

// ServerOptions are those of a server that closes a connection which has had no stream for the time idle.
// gRPC sends the keepalive pings, but the server needs a socket.Watchdog to close a silent connection promptly.
func ServerOptions(idle time.Duration) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(wire.Codec{}),
		grpc.MaxRecvMsgSize(wire.MaxFrame), grpc.MaxSendMsgSize(wire.MaxServerFrame),
		grpc.MaxConcurrentStreams(maxStreams), grpc.ConnectionTimeout(longestDeadline),
		grpc.MaxHeaderListSize(16 << 10),
		// Static windows: gRPC would otherwise ping to estimate them.
		grpc.InitialWindowSize(1 << 20), grpc.InitialConnWindowSize(4 << 20),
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

// DialPeer makes a connection to another server. It does not wait, and goes on trying for ever. dial makes a *Conn.
// It must pass its context to socket.Dial, which closes the connection if the other server stops responding.
func DialPeer(address string, dial func(context.Context, string) (net.Conn, error)) (*grpc.ClientConn, error) {
	timeout := new(socket.Timeout)
	return DialPeerOnce(address, withDeadlines(func(ctx context.Context, address string) (net.Conn, error) {
		return dial(socket.WithTimeout(ctx, timeout), address)
	}))
}

// DialPeerOnce is DialPeer without deadlines of its own, for a single call whose context has one.
func DialPeerOnce(address string, dial func(context.Context, string) (net.Conn, error)) (*grpc.ClientConn, error) {
	return newClient(address, dial, grpc.WithTransportCredentials(dialerCredentials{insecure.NewCredentials()}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time: socket.PingAfter, Timeout: socket.MaxTimeout, PermitWithoutStream: true,
		}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec{}),
			grpc.MaxCallRecvMsgSize(wire.MaxFrame), grpc.MaxCallSendMsgSize(wire.MaxFrame)))
}

// SmallBuffers are the options for a connection that only one client uses.
func SmallBuffers() []grpc.DialOption {
	return []grpc.DialOption{grpc.WithReadBufferSize(readBuffer), grpc.WithWriteBufferSize(writeBuffer)}
}
