package realnet

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"syscall"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	grpcpeer "google.golang.org/grpc/peer"
)

// TLSError says why a server that can be reached is not spoken to.
type TLSError struct {
	Server    string
	Problem   TLSProblem
	Got, Want Key // what it shows, and what is known of it
}

// TLSProblem is what is wrong with a server's encryption.
type TLSProblem uint8

// The problems of a TLSError.
const (
	NoTLS        TLSProblem = iota + 1 // it speaks clear text only
	UnknownKey                         // no key is known for it
	ChangedKey                         // another one is
	OtherCluster                       // and it says that it belongs to another cluster
)

func (e *TLSError) Error() string { return e.Server + ": " + e.Reason() }

// Reason is the error without the server's address.
func (e *TLSError) Reason() string {
	switch {
	case e.Problem == NoTLS && e.Want.known():
		return "it speaks without TLS, though it has had a key"
	case e.Problem == NoTLS:
		return "it speaks without TLS"
	case e.Problem == UnknownKey:
		return fmt.Sprintf("its key %v is not known here", e.Got)
	case e.Problem == OtherCluster:
		return fmt.Sprintf("another cluster answers there, with key %v instead of %v", e.Got, e.Want)
	}
	return fmt.Sprintf("its key has changed from %v to %v", e.Want, e.Got)
}

// wrongKey is the error for a server of the given cluster that shows a key which is not accepted.
func wrongKey(server string, cert *x509.Certificate, want Key, cluster string) *TLSError {
	e := &TLSError{Server: server, Problem: ChangedKey, Got: keyOf(cert), Want: want}
	switch says := cert.Subject.SerialNumber; {
	case !want.known():
		e.Problem = UnknownKey
	case cluster != "" && says != "" && says != cluster:
		e.Problem = OtherCluster
	}
	return e
}

// tlsConfig is what both ends have in common. Connections last long, so sessions are not resumed.
func tlsConfig(own ...tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{"h2"}, Certificates: own,
		ClientAuth: tls.RequestClientCert, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}
}

// ---- The end that dials.

// startTLS encrypts a connection to a server whose certificates accept takes, or closes it. want is its key, if that is known.
func startTLS(ctx context.Context, conn net.Conn, address string, want Key, accept func([]*x509.Certificate) error,
	own ...tls.Certificate) (*dialedConn, error) {
	cfg := tlsConfig(own...)
	cfg.ServerName, _, _ = net.SplitHostPort(address)
	cfg.InsecureSkipVerify = true // VerifyConnection does it instead
	cfg.VerifyConnection = func(s tls.ConnectionState) error { return accept(s.PeerCertificates) }
	c := tls.Client(conn, cfg)
	if err := c.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		if errors.As(err, new(tls.RecordHeaderError)) {
			err = &TLSError{Server: address, Problem: NoTLS, Want: want}
		}
		return nil, err
	}
	return &dialedConn{Conn: c, key: keyOf(c.ConnectionState().PeerCertificates[0])}, nil
}

// hungUp says that the other end has closed a connection.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// dialedConn is a connection to a server. It is also what gRPC tells a stream of its connection.
type dialedConn struct {
	net.Conn
	key Key // that the server has shown; none: clear text
}

// AuthType implements credentials.AuthInfo.
func (*dialedConn) AuthType() string { return "parley" }

// shownKey is the key that the server of a call has shown.
func shownKey(p *grpcpeer.Peer) Key {
	if p != nil {
		if c, ok := p.AuthInfo.(*dialedConn); ok {
			return c.key
		}
	}
	return Key{}
}

// dialerCredentials are for dialers that make a *dialedConn. They choose between TLS and clear text anew for each connection.
type dialerCredentials struct {
	credentials.TransportCredentials
}

func (dialerCredentials) ClientHandshake(_ context.Context, _ string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return conn, conn.(*dialedConn), nil
}

// rawCredentials are for connections that gRPC dials itself. They put a rawConn below TLS.
type rawCredentials struct {
	credentials.TransportCredentials
}

func (r rawCredentials) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return r.TransportCredentials.ClientHandshake(ctx, authority, newRawConn(conn))
}

// ---- The end that listens.

// portCredentials let one port speak TLS and clear text.
type portCredentials struct {
	credentials.TransportCredentials
	config *tls.Config
}

func newPortCredentials(own tls.Certificate) portCredentials {
	return portCredentials{insecure.NewCredentials(), tlsConfig(own)}
}

const (
	handshakeRecord = 0x16     // the first byte of TLS; that of HTTP/2 is 'P'
	mostHandshake   = 16 << 10 // bytes of a client; crypto/tls would keep 256 KiB for each stranger
)

func (p portCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c, first := conn.(*guestConn), make([]byte, 1)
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
		c.data, c.encrypted = encrypted, true
		if certs := encrypted.ConnectionState().PeerCertificates; len(certs) > 0 {
			c.key = keyOf(certs[0])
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
func (c *guestConn) shown() Key {
	if c == nil {
		return Key{}
	}
	return c.key
}

// exposed says that others on the network can read along.
func (c *guestConn) exposed() bool {
	return c != nil && !c.encrypted && !isLoopback(c.RemoteAddr().String())
}

// checkClear refuses clear text from other machines, unless the operator allows it.
func (s *Server) checkClear(c *guestConn) error {
	if !c.exposed() || s.cfg.Insecure {
		return nil
	}
	if s.refusals.isNews(c.origin+" clear text", s.now()) {
		s.log.Warn("refused clear text from another machine. Upgrade the program there, or allow it with --insecure", "from", c.origin)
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
