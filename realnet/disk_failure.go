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
)

// A server whose disk fails closes its store and waits before it tries again. Without a store it has no status, so it
// would look like a server that nobody has started. It therefore keeps its port open for a single question.
//
// The question is a TLS handshake that offers every DiskFailure as an application protocol, and the server selects one.
// All other connections are closed without a response, as by a port forwarder with no server behind it. Peers and
// clients of every version treat that as a server that is down. The response is not authenticated, because the key may
// be unreadable too, so it may only be used to word a diagnosis.

// DiskFailure is why a running parleyd cannot open its store.
type DiskFailure string

// The failures.
const (
	DiskHasErrors DiskFailure = "parley-disk-errors"
	DiskIsFull    DiskFailure = "parley-disk-full"
)

const (
	diskQuestionWithin = 5 * time.Second
	mostDiskQuestions  = 16 // at once
)

// ReportDiskFailure responds to AskDiskFailure at the cluster port until ctx ends. err is what ended the server. It
// returns immediately if err is not about a disk, or if the port is unavailable.
func ReportDiskFailure(ctx context.Context, listen string, err error) {
	failure := DiskHasErrors
	if DiskFull(err) {
		failure = DiskIsFull
	} else if what, _ := Shortage(err); what != "" {
		return
	}
	_, key, _ := ed25519.GenerateKey(nil) // never fails
	cert, err := certify(key, new(Home))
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
	serveHandshakes(ctx, netutil.LimitListener(l, mostDiskQuestions), config)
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
			ctx, stop := context.WithTimeout(ctx, diskQuestionWithin)
			defer stop()
			_ = tls.Server(conn, config).HandshakeContext(ctx) // the caller has its response, or wanted none
		})
	}
}

// AskDiskFailure asks an address that has closed a connection without a response. It returns "" unless parleyd is
// waiting for its disk there.
func AskDiskFailure(ctx context.Context, address string) DiskFailure {
	ctx, stop := context.WithTimeout(ctx, diskQuestionWithin)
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
