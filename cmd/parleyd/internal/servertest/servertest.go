// Package servertest provides fixtures shared by the tests of several parleyd packages: a certificate and an unavailable
// address. Only tests import it.
package servertest

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

// ExampleCertificate writes a certificate for example.com and its subdomains to a temporary directory, as the files
// "cert", "key" and "both".
func ExampleCertificate(t *testing.T) (dir string) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	private, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	dir = t.TempDir()
	for name, text := range map[string][]byte{"cert": cert, "key": key, "both": append(key, cert...)} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// MissingAddress is reserved for documentation (RFC 5737), so no machine has it. Tests only try to listen on it.
const MissingAddress = "192.0.2.1"
