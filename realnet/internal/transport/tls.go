package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"

	"google.golang.org/grpc/credentials"
	grpcpeer "google.golang.org/grpc/peer"

	"parley/realnet/internal/fingerprint"
)

// TLSConfig returns the TLS settings that clients and servers share. Connections are long-lived, so session resumption
// is disabled.
func TLSConfig(own ...tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{"h2"}, Certificates: own,
		ClientAuth: tls.RequestClientCert, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}
}

// StartTLS performs a client handshake on conn, using accept to verify the server's certificates. It closes conn on
// failure. If the server speaks plaintext, the error is noTLS.
func StartTLS(ctx context.Context, conn net.Conn, address string, noTLS error, accept func([]*x509.Certificate) error,
	own ...tls.Certificate) (*Conn, error) {
	cfg := TLSConfig(own...)
	cfg.ServerName, _, _ = net.SplitHostPort(address)
	cfg.InsecureSkipVerify = true // VerifyConnection verifies the certificates instead
	cfg.VerifyConnection = func(s tls.ConnectionState) error { return accept(s.PeerCertificates) }
	c := tls.Client(withByteCount(conn), cfg)
	if err := runStep(ctx, c.HandshakeContext); err != nil {
		_ = conn.Close()
		if errors.As(err, new(tls.RecordHeaderError)) {
			err = noTLS
		}
		return nil, err
	}
	return &Conn{Conn: c, Key: fingerprint.Of(c.ConnectionState().PeerCertificates[0])}, nil
}

// Conn is a connection to a server. It also serves as the credentials.AuthInfo that gRPC exposes to streams.
type Conn struct {
	net.Conn
	Key fingerprint.Key // the key that the server presented, or zero for plaintext
}

// AuthType implements credentials.AuthInfo.
func (*Conn) AuthType() string { return "parley" }

// PresentedKey returns the key that a call's server presented in TLS, or the zero Key if there is none.
func PresentedKey(p *grpcpeer.Peer) fingerprint.Key {
	if p != nil {
		if c, ok := p.AuthInfo.(*Conn); ok {
			return c.Key
		}
	}
	return fingerprint.Key{}
}

// dialerCredentials are gRPC credentials that skip the handshake, for dialers that return a *Conn. Such a dialer
// chooses between TLS and plaintext for each connection.
type dialerCredentials struct {
	credentials.TransportCredentials
}

func (dialerCredentials) ClientHandshake(
	_ context.Context, _ string, conn net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	return withByteCount(conn), conn.(*Conn), nil
}

// IsOtherCluster reports whether cert names a different cluster from the given one. It returns false if either cluster
// ID is empty, which means unknown.
func IsOtherCluster(cert *x509.Certificate, cluster string) bool {
	says := cert.Subject.SerialNumber
	return cluster != "" && says != "" && says != cluster
}
