package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"time"
)

// newKey creates an Ed25519 key, as Parley uses, except for ejabberd, which can't load one. The key type affects only
// handshakes, which aren't measured.
func newKey(system string) crypto.Signer {
	if system == "ejabberd" {
		key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // never fails
		return key
	}
	_, key, _ := ed25519.GenerateKey(nil) // never fails
	return key
}

// makeCertificate creates one certificate that all of the cluster's nodes share.
func (c *cluster) makeCertificate(private crypto.Signer) error {
	template := &x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		DNSNames:    []string{"localhost"}, IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return err
	}
	key, _ := x509.MarshalPKCS8PrivateKey(private) // both key types are supported
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	c.cert = filepath.Join(c.dir, "cert.pem")
	c.key = filepath.Join(c.dir, "key.pem")
	c.tls = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS13, ServerName: "127.0.0.1"}
	c.tls.RootCAs.AppendCertsFromPEM(cert)
	if err := os.WriteFile(c.cert, cert, 0o600); err != nil {
		return err
	}
	return os.WriteFile(c.key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600)
}
