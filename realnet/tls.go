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
	"parley/realnet/trust"
)

// startTLS encrypts a connection to another server whose certificates accept takes, or closes it. want is its key, if
// that is known.
func startTLS(ctx context.Context, conn net.Conn, address string, want trust.Key,
	accept func([]*x509.Certificate) error,
	own ...tls.Certificate) (*transport.Conn, error) {
	return transport.StartTLS(ctx, conn, address, &trust.TLSError{Server: address, Problem: trust.NoTLS, Want: want},
		accept, own...)
}

// wrongKey is the error for a server of the given cluster that shows another key than want.
func wrongKey(server string, cert *x509.Certificate, want trust.Key, cluster string) *trust.TLSError {
	e := &trust.TLSError{Server: server, Problem: trust.ChangedKey, Got: fingerprint.Of(cert), Want: want}
	switch {
	case !fingerprint.Known(want):
		e.Problem = trust.UnknownKey
	case transport.OfOtherCluster(cert, cluster):
		e.Problem = trust.OtherCluster
	}
	return e
}

// portCredentials let one port speak TLS and clear text.
type portCredentials struct {
	credentials.TransportCredentials
	config *tls.Config
}

func newPortCredentials(own tls.Certificate) portCredentials {
	return portCredentials{insecure.NewCredentials(), transport.TLSConfig(own)}
}

const (
	handshakeRecord = 0x16     // the first byte of TLS; that of HTTP/2 is 'P'
	mostHandshake   = 16 << 10 // bytes of a client; crypto/tls would keep 256 KiB for each stranger
)

func (p portCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c := conn.(*guestConn)
	first := make([]byte, 1)
	if _, err := io.ReadFull(c.Conn, first); err != nil {
		return nil, nil, err
	}
	in := &io.LimitedReader{R: io.MultiReader(bytes.NewReader(first), c.Conn), N: mostHandshake}
	c.data = readFrom{c.Conn, in}
	if first[0] == handshakeRecord {
		encrypted := tls.Server(c.data, p.config)
		if err := encrypted.Handshake(); err != nil {
			return nil, nil, err
		}
		c.data = encrypted
		c.encrypted = true
		if certs := encrypted.ConnectionState().PeerCertificates; len(certs) > 0 {
			c.key = fingerprint.Of(certs[0])
		}
	}
	in.N = math.MaxInt64
	return c, c, nil
}

// readFrom is a connection whose bytes are read through something else.
type readFrom struct {
	net.Conn
	in io.Reader
}

func (c readFrom) Read(b []byte) (int, error) { return c.in.Read(b) }

// shown is the key that the other end has shown, if any.
func (c *guestConn) shown() trust.Key {
	if c == nil {
		return trust.Key{}
	}
	return c.key
}

// exposed says that others on the network can read along.
func (c *guestConn) exposed() bool {
	return c != nil && !c.encrypted && !hostport.IsLoopback(c.RemoteAddr().String())
}

// checkClear refuses clear text from other machines, unless the operator allows it.
func (s *Server) checkClear(c *guestConn) error {
	if !c.exposed() || s.cfg.Insecure {
		return nil
	}
	if s.refusals.IsNews(c.origin+" clear text", s.now()) {
		s.log.Warn("refused clear text from another machine. Upgrade the program there, or allow it with --insecure",
			"from", c.origin)
	}
	return fmt.Errorf("%s wants TLS from other machines: upgrade this program, or start %[1]s with --insecure",
		NodeName(s.home.ID))
}

// mostNamed bounds the list of clearClients.
const mostNamed = 20

// clearClients are the other machines that have a session in clear text.
func (g *guests) clearClients() (origins []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for origin := range g.exposed {
		if origins = append(origins, origin); len(origins) == mostNamed {
			break
		}
	}
	slices.Sort(origins)
	return origins
}
