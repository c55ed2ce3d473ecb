package realnet

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math"
	"net"
	"slices"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/transport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// startTLS performs the client side of a TLS handshake with another server. accept verifies the server's certificates,
// and the connection is closed on failure. want is the expected key, if known, and is used only in the error.
func startTLS(ctx context.Context, conn net.Conn, address string, want trust.Key,
	accept func([]*x509.Certificate) error,
	own ...tls.Certificate) (*transport.Conn, error) {
	return transport.StartTLS(ctx, conn, address, &trust.TLSError{Server: address, Problem: trust.NoTLS, Want: want},
		accept, own...)
}

// wrongKeyError returns the error for a server that presents a key other than want. cluster is the expected cluster ID.
func wrongKeyError(server string, cert *x509.Certificate, want trust.Key, cluster string) *trust.TLSError {
	e := &trust.TLSError{Server: server, Problem: trust.ChangedKey, Got: fingerprint.Of(cert), Want: want}
	switch {
	case !fingerprint.IsSet(want):
		e.Problem = trust.UnknownKey
	case transport.IsOtherCluster(cert, cluster):
		e.Problem = trust.OtherCluster
	}
	return e
}

// tlsOrPlaintextCredentials lets one port serve both TLS and plaintext, by inspecting the first byte of each connection.
type tlsOrPlaintextCredentials struct {
	credentials.TransportCredentials
	config *tls.Config
}

func newPortCredentials(own tls.Certificate) tlsOrPlaintextCredentials {
	return tlsOrPlaintextCredentials{insecure.NewCredentials(), transport.TLSConfig(own)}
}

const (
	handshakeRecord = 0x16 // first byte of a TLS handshake; plaintext HTTP/2 starts with 'P'
	// maxHandshakeBytes limits a client's handshake. crypto/tls alone would buffer 256 KiB for each unauthenticated
	// client.
	maxHandshakeBytes = 16 << 10
)

func (p tlsOrPlaintextCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c := conn.(*guestConn)
	first := make([]byte, 1)
	if _, err := io.ReadFull(c.Conn, first); err != nil {
		return nil, nil, err
	}
	in := &io.LimitedReader{R: io.MultiReader(bytes.NewReader(first), c.Conn), N: maxHandshakeBytes}
	c.appConn = connWithReader{c.Conn, in}
	if first[0] == handshakeRecord {
		encrypted := tls.Server(c.appConn, p.config)
		if err := encrypted.Handshake(); err != nil {
			return nil, nil, err
		}
		c.appConn = encrypted
		c.encrypted = true
		if certs := encrypted.ConnectionState().PeerCertificates; len(certs) > 0 {
			c.key = fingerprint.Of(certs[0])
		}
	}
	in.N = math.MaxInt64
	return c, c, nil
}

// connWithReader is a net.Conn whose Read uses a separate reader.
type connWithReader struct {
	net.Conn
	in io.Reader
}

func (c connWithReader) Read(b []byte) (int, error) { return c.in.Read(b) }

// shown returns the key that the other end presented in TLS, or the zero key. c may be nil.
func (c *guestConn) shown() trust.Key {
	if c == nil {
		return trust.Key{}
	}
	return c.key
}

// isRemotePlaintext reports whether the connection is unencrypted and not on loopback, so that it could be eavesdropped
// on.
func (c *guestConn) isRemotePlaintext() bool {
	return c != nil && !c.encrypted && !hostport.IsLoopback(c.RemoteAddr().String())
}

// checkClear rejects a plaintext connection from another machine, unless ServerConfig.Insecure is set.
func (s *Server) checkClear(c *guestConn) error {
	if !c.isRemotePlaintext() || s.cfg.Insecure {
		return nil
	}
	if s.refusals.IsNews(c.origin+" clear text", s.now()) {
		s.log.Warn("rejected an unencrypted connection from another machine. Upgrade the program there, or allow such connections with --insecure",
			"from", c.origin)
	}
	return fmt.Errorf("%s requires TLS from other machines: upgrade this program, or start %[1]s with --insecure",
		serverdir.NodeName(s.home.ID))
}

// maxListedOrigins limits the length of the list that clearClients returns.
const maxListedOrigins = 20

// clearClients returns the origins of other machines that have a plaintext session.
func (g *guests) clearClients() (origins []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for origin := range g.plaintextSessions {
		if origins = append(origins, origin); len(origins) == maxListedOrigins {
			break
		}
	}
	slices.Sort(origins)
	return origins
}
