//go:build slow || nightly

package browser

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/testing/tier"
)

// The names that .ci/isolate provides. Each server also has one below sharedName.
const (
	sharedName = "chat.example.test"
	proxyName  = "proxy.example.test"
)

// isolated reports whether the tests run in the network of .ci/isolate. Only there do browsers accept any certificate.
func isolated() bool {
	own, err := os.Readlink("/proc/self/ns/net")
	return err == nil && own == os.Getenv("PARLEY_ISOLATED")
}

func onlyIsolated(t testing.TB) {
	if !isolated() {
		tier.Lacks(t, "a network of its own: run it through .ci/isolate")
	}
}

// dropPackets silently drops the packets that match one of nftables' expressions, until heal is called or
// the test ends.
func dropPackets(t testing.TB, matches ...string) (heal func()) {
	onlyIsolated(t)
	run(t, "nft", "table ip cut { chain input { type filter hook input priority 0; "+strings.Join(matches,
		" drop; ")+" drop; }; }")
	heal = sync.OnceFunc(func() { run(t, "nft", "delete table ip cut") })
	t.Cleanup(heal)
	return heal
}

// relay passes connections on, from a source address that depends on the process that has made them. All processes here
// share their addresses, so a packet alone does not show which server has sent it.
func relay(t testing.TB, from, to string, source func(process string) net.IP) {
	l, err := net.Listen("tcp", from)
	check(t, err)
	var running sync.WaitGroup
	t.Cleanup(func() {
		_ = l.Close()
		running.Wait()
	})
	pass := func(in net.Conn) {
		defer in.Close()
		process, _ := exec.Command("ss", "-Htnp", "src", in.RemoteAddr().String(), "dst", from).Output()
		out, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: source(string(process))}}).DialContext(t.Context(),
			"tcp", to)
		if err != nil {
			return
		}
		defer out.Close()
		running.Go(func() {
			_, _ = io.Copy(out, in)
			_ = out.Close()
		})
		_, _ = io.Copy(in, out)
	}
	running.Go(func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			running.Go(func() { pass(in) })
		}
	})
}

// issueCertificate writes fullchain.pem, privkey.pem, and both.pem into dir, for all names of
// .ci/isolate. It returns the test CA.
func issueCertificate(t testing.TB, dir string) *x509.CertPool {
	issue := func(c, parent *x509.Certificate, parentKey *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey) {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		check(t, err)
		if parent == nil {
			parent = c
			parentKey = key
		}
		c.NotBefore = time.Now().Add(-time.Hour)
		c.NotAfter = time.Now().AddDate(0, 0, 90)
		der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), parentKey)
		check(t, err)
		c, err = x509.ParseCertificate(der)
		check(t, err)
		return c, key
	}
	ca, caKey := issue(&x509.Certificate{Subject: pkix.Name{CommonName: "test CA " + rand.Text()},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, nil, nil)
	leaf, key := issue(&x509.Certificate{Subject: pkix.Name{CommonName: sharedName},
		DNSNames:    []string{sharedName, "*." + sharedName, proxyName},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}, ca, caKey)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	chain := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf.Raw})
	private := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	for name, text := range map[string][]byte{
		"fullchain.pem": chain, "privkey.pem": private, "both.pem": append(chain, private...),
	} {
		check(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	pool := x509.NewCertPool()
	pool.AddCert(ca)
	return pool
}
