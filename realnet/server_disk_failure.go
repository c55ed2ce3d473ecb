package realnet

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/serverdir"
)

// A server whose disk fails closes its store and waits before it retries. Without a store it can't report its status,
// so it would look as if it had never been started. It therefore keeps its port open, but responds to only one kind of
// query.
//
// The query is a TLS handshake that offers every DiskFailure as an application protocol (ALPN), and the server selects
// one. All other connections are closed without a response, as a port forwarder with no server behind it would do.
// Peers and clients of every version treat that as a server that is down. The response is not authenticated, because
// the key may be unreadable too, so it must only be used for diagnostic messages.

// DiskFailure is the reason why a running parleyd can't open its store.
type DiskFailure string

// The kinds of DiskFailure.
const (
	DiskHasErrors DiskFailure = "parley-disk-errors"
	DiskIsFull    DiskFailure = "parley-disk-full"
)

const (
	diskQueryTimeout = 5 * time.Second
	maxDiskQueries   = 16 // concurrent
)

// ReportDiskFailure responds to QueryDiskFailure on the cluster port until ctx is done. err is the transient error that
// stopped the server: see Judged. It returns immediately if err is a Shortage of something other than disk space, or if
// the port is unavailable. Any error that isn't a Shortage is reported as DiskHasErrors, whatever its cause.
func ReportDiskFailure(ctx context.Context, listen string, err error) {
	failure := DiskHasErrors
	if serverdir.DiskFull(err) {
		failure = DiskIsFull
	} else if what, _ := serverdir.Shortage(err); what != "" {
		return
	}
	_, key, _ := ed25519.GenerateKey(nil) // never fails
	cert, err := serverdir.SelfSignedCert(key, new(serverdir.Home))
	if err != nil {
		return
	}
	l, err := listenAt(ctx, listen)
	if err != nil {
		return
	}
	config := transport.TLSConfig(cert)
	config.NextProtos = []string{string(failure)}
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.Contains(hello.SupportedProtos, string(failure)) {
			return nil, errors.Join(net.ErrClosed, hello.Conn.Close()) // before TLS can send an alert
		}
		return nil, nil
	}
	serveHandshakes(ctx, netutil.LimitListener(l, maxDiskQueries), config)
}

func serveHandshakes(ctx context.Context, l net.Listener, config *tls.Config) {
	var handshakes sync.WaitGroup
	defer handshakes.Wait()
	defer l.Close()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		handshakes.Go(func() {
			defer conn.Close()
			ctx, stop := context.WithTimeout(ctx, diskQueryTimeout)
			defer stop()
			// The handshake is the whole exchange, so its result doesn't matter.
			_ = tls.Server(conn, config).HandshakeContext(ctx)
		})
	}
}

// QueryDiskFailure queries an address that has closed a connection without a response. It returns "" unless a parleyd at
// that address is waiting for its disk.
func QueryDiskFailure(ctx context.Context, address string) DiskFailure {
	ctx, stop := context.WithTimeout(ctx, diskQueryTimeout)
	defer stop()
	conn, err := socket.Dial(ctx, address)
	if err != nil {
		return ""
	}
	defer conn.Close()
	config := transport.TLSConfig()
	config.NextProtos = []string{string(DiskHasErrors), string(DiskIsFull)}
	config.InsecureSkipVerify = true // nothing secret is sent
	client := tls.Client(conn, config)
	if client.HandshakeContext(ctx) != nil {
		return ""
	}
	return DiskFailure(client.ConnectionState().NegotiatedProtocol)
}
