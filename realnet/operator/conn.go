// Package operator is the client of a running server's admin socket, which the commands of parleyd use. The socket is in
// the server's data directory, so whoever can open that directory can administer the cluster.
//
// Most functions take the directory and make one call. The server need not be the leader, and its reads are
// linearizable. The handlers are in realnet/admin*.go.
//
// This package carries no compatibility promise: any release may change, move or remove it.
package operator

import (
	"context"
	"errors"
	"net"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"parley/core/chat"
	"parley/internal/sys/adminsocket"
	"parley/internal/sys/host"
	"parley/realnet/internal/transport"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// Conn is a connection to a server's admin socket, for a caller that makes many calls. It is safe for concurrent use.
type Conn struct {
	// Admin makes calls. Pass their errors to ConvertError.
	Admin wire.AdminClient

	dir string
	cc  *grpc.ClientConn
}

// Dial connects to the server running in dir.
func Dial(ctx context.Context, dir string) (*Conn, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return nil, err
	}
	return &Conn{wire.NewAdminClient(cc), dir, cc}, nil
}

// Close closes the connection.
func (c *Conn) Close() error { return c.cc.Close() }

// ConvertError converts a call's gRPC error to one of this package's errors. It returns noResponse if the server is
// still running but didn't respond.
func (c *Conn) ConvertError(ctx context.Context, err, noResponse error) error {
	return convertConnError(ctx, c.dir, err, noResponse)
}

// DecodeResult converts the outcome of a call that submits a command. A rejection becomes a *RejectedError.
func (c *Conn) DecodeResult(ctx context.Context, reply *wire.Reply, err error) (chat.Result, error) {
	if err != nil {
		return chat.Result{}, c.ConvertError(ctx, err, ErrOutcomeUnknown)
	}
	r, err := decodeReply(reply)
	return r.Result, err
}

const readTimeout = worker.ReadTimeout

// callOnce dials the admin socket in dir and makes one call, with readTimeout.
func callOnce[Q, A any](
	ctx context.Context, dir string, call func(wire.AdminClient, context.Context, Q, ...grpc.CallOption) (*A, error),
	request Q,
) (*A, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	ctx, stop := context.WithTimeout(ctx, readTimeout)
	defer stop()
	page, err := call(wire.NewAdminClient(cc), ctx, request)
	if err != nil {
		return nil, convertError(err, ErrNoMajority)
	}
	return page, nil
}

// firstByteTimeout is how long a server may take to send its first byte, for which it needs neither its disk nor its
// peers.
const firstByteTimeout = 3 * time.Second

// dialChecked connects to the server running in dir, after checking that it responds. The kernel also accepts
// connections for a frozen process, which would otherwise look like a cluster without a majority.
func dialChecked(ctx context.Context, dir string) (*grpc.ClientConn, error) {
	if probe, err := adminsocket.Dial(ctx, dir); err == nil { // dialUnchecked reports a failure
		defer probe.Close()
		defer context.AfterFunc(ctx, func() { _ = probe.Close() })() // the caller's call reports the cancellation
		_ = probe.SetReadDeadline(time.Now().Add(firstByteTimeout))
		// An HTTP/2 server sends its settings without waiting for the client.
		if _, err := probe.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, ErrNotResponding
		}
	}
	return dialUnchecked(ctx, dir)
}

// dialUnchecked connects to the server running in dir, without checking that it responds.
func dialUnchecked(ctx context.Context, dir string) (*grpc.ClientConn, error) {
	if !adminsocket.IsOpen(ctx, dir) {
		return nil, ErrNotRunning
	}
	on := host.From(ctx)
	return grpc.NewClient("passthrough:///admin", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return adminsocket.Dial(host.With(ctx, on), dir)
		}), grpc.WithStaticStreamWindowSize(transport.StreamWindow), grpc.WithStaticConnWindowSize(transport.ConnWindow),
		grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(), grpc.WithNoProxy())
}

// IsServerRunning reports whether a server, even a frozen one, holds the admin socket in dir.
func IsServerRunning(dir string) bool { return adminsocket.IsOpen(context.Background(), dir) }
