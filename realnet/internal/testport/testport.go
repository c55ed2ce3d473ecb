// Package testport allocates loopback ports for tests without linking the server. Only tests import it.
package testport

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"parley/realnet/internal/transport"
	"parley/realnet/loopback"
)

// FreeAddress returns a loopback address with an unused port. The port stays reserved until the test ends, even while
// the test's server is down.
func FreeAddress(t *testing.T) string {
	addresses, release, err := loopback.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return addresses[0]
}

// Listen listens on a free port until the test ends.
func Listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", FreeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// AsRemote rewrites a loopback address so that clients treat it as the address of a remote machine.
func AsRemote(address string) string { return strings.Replace(address, "127.0.0.1", "LOCALHOST", 1) }

// Accept accepts connections on port until the test ends, and returns its address. It performs a TLS handshake on each
// one or, without certificates, responds in plaintext HTTP/2 like an older server.
func Accept(t *testing.T, port net.Listener, certs ...tls.Certificate) string {
	var running sync.WaitGroup
	t.Cleanup(func() { _ = port.Close(); running.Wait() })
	running.Go(func() {
		for conn, err := port.Accept(); err == nil; conn, err = port.Accept() {
			running.Go(func() {
				defer conn.Close()
				if certs != nil {
					_ = tls.Server(conn, transport.TLSConfig(certs...)).Handshake()
					return
				}
				_, _ = conn.Write([]byte{0, 0, 0, 4, 0, 0, 0, 0, 0}) // an empty HTTP/2 SETTINGS frame
				_, _ = io.Copy(io.Discard, conn)
			})
		}
	})
	return port.Addr().String()
}
