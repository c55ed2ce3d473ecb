package bootstrapio

import (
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
	"strings"

	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// Founders authenticate each other with mutual TLS, using one key derived from their shared secret. No cluster key is
// derived from this secret, and running servers don't know it. It is read for each call, so it can be added or removed
// while a founder waits.

const (
	minSecretBytes = 32 // anyone who can reach a founder can test guesses offline
	maxSecretBytes = 4096
	alpnProtocol   = "parley-founding/1"
)

var errNoSecret = errors.New("cannot create a cluster without the founding secret")

// CheckSecret returns an error if the file exists but doesn't contain a valid secret.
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
	case err == nil && (!info.Mode().IsRegular() || info.Size() > maxSecretBytes):
		return nil, fmt.Errorf("%s is not a regular file of at most %d bytes", file, maxSecretBytes)
	}
	data, err := bounded.ReadFile(file, maxSecretBytes)
	if err != nil {
		return nil, fmt.Errorf("read the founding secret: %w", err)
	}
	secret, _ := textfile.Decode(data) // a secret of random bytes may contain NUL
	if secret = strings.TrimSpace(secret); len(secret) < minSecretBytes {
		return nil, fmt.Errorf("the founding secret in %s has %d bytes, but needs at least %d",
			file, len(secret), minSecretBytes)
	}
	seed := sha256.Sum256(append([]byte(alpnProtocol), secret...))
	return ed25519.NewKeyFromSeed(seed[:]), nil
}

// tlsConfig returns the TLS configuration for both the client and server sides of a call.
func tlsConfig(secretFile string) (*tls.Config, error) {
	key, err := readKey(secretFile)
	if err != nil {
		return nil, err
	}
	public := key.Public().(ed25519.PublicKey)
	blank := &x509.Certificate{}
	cert, err := x509.CreateCertificate(rand.Reader, blank, blank, public, key)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{alpnProtocol}, SessionTicketsDisabled: true,
		Certificates:       []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}},
		ClientAuth:         tls.RequireAnyClientCert,
		InsecureSkipVerify: true, // VerifyConnection checks the peer instead
		VerifyConnection: func(s tls.ConnectionState) error {
			if !public.Equal(s.PeerCertificates[0].PublicKey) {
				return errors.New("it has a different founding secret")
			}
			return nil
		},
	}, err
}

// acceptTLS accepts only founders. It disconnects servers and clients before presenting a key, so that they consider
// this server down rather than an impostor.
func acceptTLS(conn net.Conn, secretFile string) net.Conn {
	return tls.Server(conn, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.Contains(hello.SupportedProtos, alpnProtocol) {
			return nil, errors.Join(errors.New("the caller is not in --founders"), conn.Close())
		}
		return tlsConfig(secretFile)
	}})
}
