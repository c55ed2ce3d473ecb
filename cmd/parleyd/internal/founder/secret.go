package founder

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
)

// Founders derive one key from their secret, and both ends of a call show it in TLS. Nothing of the cluster is derived
// from that secret, and no server knows it. It is read for each call, so it can come and go while a founder waits.

const (
	minSecret = 32 // bytes. Whoever reaches a founder can test guesses offline
	maxSecret = 4096
	protocol  = "parley-founding/1" // for ALPN
)

var errNoSecret = errors.New("there is no founding secret here, so no cluster is founded")

// CheckSecret refuses a file that is there, and holds no good secret.
func CheckSecret(file string) error {
	if _, err := readKey(file); !errors.Is(err, errNoSecret) {
		return err
	}
	return nil
}

func readKey(file string) (ed25519.PrivateKey, error) {
	switch info, err := os.Stat(file); {
	case file == "":
		return nil, errNoSecret
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s is missing", errNoSecret, file)
	case err == nil && (!info.Mode().IsRegular() || info.Size() > maxSecret):
		return nil, fmt.Errorf("%s is not a regular file of at most %d bytes", file, maxSecret)
	}
	secret, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the founding secret: %w", err)
	}
	if secret = bytes.TrimSpace(secret); len(secret) < minSecret {
		return nil, fmt.Errorf("the founding secret in %s has %d bytes, want at least %d", file, len(secret), minSecret)
	}
	seed := sha256.Sum256(append([]byte(protocol), secret...))
	return ed25519.NewKeyFromSeed(seed[:]), nil
}

// tlsConfig is for both ends of a call.
func tlsConfig(secretFile string) (*tls.Config, error) {
	key, err := readKey(secretFile)
	if err != nil {
		return nil, err
	}
	public := key.Public().(ed25519.PublicKey)
	blank := &x509.Certificate{}
	cert, err := x509.CreateCertificate(rand.Reader, blank, blank, public, key)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocol}, SessionTicketsDisabled: true,
		Certificates:       []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}},
		ClientAuth:         tls.RequireAnyClientCert,
		InsecureSkipVerify: true, // VerifyConnection does it instead
		VerifyConnection: func(s tls.ConnectionState) error {
			if !public.Equal(s.PeerCertificates[0].PublicKey) {
				return errors.New("it has another founding secret")
			}
			return nil
		},
	}, err
}

// acceptTLS hangs up on servers and clients before they see a key. To them the server here is down, and
// not an impostor.
func acceptTLS(conn net.Conn, secretFile string) net.Conn {
	return tls.Server(conn, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.Contains(hello.SupportedProtos, protocol) {
			return nil, errors.Join(errors.New("the caller is no founder"), conn.Close())
		}
		return tlsConfig(secretFile)
	}})
}
