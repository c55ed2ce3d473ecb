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

// TLSConfig is what both ends have in common. Connections last long, so sessions are not resumed.
func TLSConfig(own ...tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{"h2"}, Certificates: own,
		ClientAuth: tls.RequestClientCert, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}
}

// StartTLS encrypts a connection to a server whose certificates accept takes, or closes it. noTLS is the error for a
// server that speaks clear text.
func StartTLS(ctx context.Context, conn net.Conn, address string, noTLS error, accept func([]*x509.Certificate) error,
	own ...tls.Certificate) (*Conn, error) {
	cfg := TLSConfig(own...)
	cfg.ServerName, _, _ = net.SplitHostPort(address)
	cfg.InsecureSkipVerify = true // VerifyConnection does it instead
	cfg.VerifyConnection = func(s tls.ConnectionState) error { return accept(s.PeerCertificates) }
	c := tls.Client(counted(conn), cfg)
	if err := step(ctx, c.HandshakeContext); err != nil {
		_ = conn.Close()
		if errors.As(err, new(tls.RecordHeaderError)) {
			err = noTLS
		}
		return nil, err
	}
	return &Conn{Conn: c, Key: fingerprint.Of(c.ConnectionState().PeerCertificates[0])}, nil
}

// Conn is a connection to a server. It is also what gRPC tells a stream of its connection.
type Conn struct {
	net.Conn
	Key fingerprint.Key // that the server has shown; none: clear text
}

// AuthType implements credentials.AuthInfo.
func (*Conn) AuthType() string { return "parley" }

// ShownKey is the key that the server of a call has shown.
func ShownKey(p *grpcpeer.Peer) fingerprint.Key {
	if p != nil {
		if c, ok := p.AuthInfo.(*Conn); ok {
			return c.Key
		}
	}
	return fingerprint.Key{}
}

// dialerCredentials are for dialers that make a *Conn. They choose between TLS and clear text anew for each connection.
type dialerCredentials struct {
	credentials.TransportCredentials
}

func (dialerCredentials) ClientHandshake(
	_ context.Context, _ string, conn net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	return counted(conn), conn.(*Conn), nil
}

// OfOtherCluster says that a certificate names a cluster, and not the given one. An empty cluster is not known.
func OfOtherCluster(cert *x509.Certificate, cluster string) bool {
	says := cert.Subject.SerialNumber
	return cluster != "" && says != "" && says != cluster
}
