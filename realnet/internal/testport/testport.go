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

// freeAddress stays this test's while its server is down.
// FreeAddress finds a port that nobody listens on, and that no other test takes until this one ends.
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

// Far spells an address on loopback so that clients take it for another machine's.
func Far(address string) string { return strings.Replace(address, "127.0.0.1", "LOCALHOST", 1) }

// Answer has a port answer each connection with a TLS handshake, or like an older version if there is no certificate.
func Answer(t *testing.T, port net.Listener, certs ...tls.Certificate) string {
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
				_, _ = conn.Write([]byte{0, 0, 0, 4, 0, 0, 0, 0, 0}) // empty SETTINGS
				_, _ = io.Copy(io.Discard, conn)
			})
		}
	})
	return port.Addr().String()
}
