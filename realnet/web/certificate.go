package web

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"sync"
	"time"

	"parley/internal/sys/bounded"
	"parley/realnet"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/wire"
)

// certificate is a TLS certificate and key in two files that an external tool renews.
type certificate struct {
	certFile, keyFile string
	names             []string // host names that the certificate must cover

	mu                sync.Mutex
	certData, keyData []byte           // file contents when last read
	loadErr           error            // why the current file contents are unusable, or nil
	lastGood          *tls.Certificate // the most recent usable pair
}

// load rereads the files and returns the most recent usable pair. The error is non-nil if the current files are
// unusable.
func (c *certificate) load() (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	certData, certErr := bounded.ReadFile(c.certFile, bounded.Config)
	keyData, keyErr := bounded.ReadFile(c.keyFile, bounded.Config)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return c.lastGood, err
	}
	if c.lastGood == nil || !bytes.Equal(certData, c.certData) || !bytes.Equal(keyData, c.keyData) {
		c.certData = certData
		c.keyData = keyData
		var pair *tls.Certificate
		if pair, c.loadErr = matchKeyPair(parseKeyFile(c.certFile, certData), parseKeyFile(c.keyFile, keyData)); c.loadErr == nil {
			c.lastGood = pair
		}
	}
	return c.lastGood, c.loadErr
}

// tlsConfig returns a TLS configuration that offers only HTTP/1.1. Each connection then carries one request at a time, so
// the connection limits also bound concurrent requests.
func (c *certificate) tlsConfig() *tls.Config {
	return &tls.Config{NextProtos: []string{"http/1.1"}, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		// The error is ignored here, because the watch goroutine raises a warning about it.
		cert, _ := c.load()
		return cert, nil
	}}
}

// watch refreshes the certificate's warnings and status every second until ctx ends.
func (c *certificate) watch(ctx context.Context, g *realnet.Gateway) {
	for httpbase.Sleep(ctx, time.Second) {
		c.reportStatus(g)
	}
}

func (c *certificate) reportStatus(g *realnet.Gateway) {
	leaf := c.updateWarnings(g.Warn, time.Now())
	name := cmp.Or(certifiedHost(leaf, nil), strings.Join(leaf.DNSNames, " "), c.certFile)
	g.Certificates().SetExternalCertificate(&wire.CertificateStatus{Name: name, NotBeforeMs: leaf.NotBefore.UnixMilli(),
		NotAfterMs: leaf.NotAfter.UnixMilli()})
}

// updateWarnings raises or clears the certificate warnings and returns the leaf certificate. Each warning has its own
// topic, so that each is logged when it first appears.
func (c *certificate) updateWarnings(warn func(topic, text string), now time.Time) *x509.Certificate {
	var unusable, invalid, ending string
	pair, err := c.load()
	if err != nil {
		unusable = fmt.Sprintf(
			"the web app still uses its old certificate, because --web-cert and --web-key cannot be loaded: %v", err,
		)
	}
	date := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }
	for i, cert := range chainToCheck(pair) {
		what := "the web app's certificate in " + c.certFile
		remedy := "renew it; no restart is needed"
		if i > 0 {
			what = fmt.Sprintf("the issuer %q of %s", cert.Subject.CommonName, what)
			remedy = "get the current chain from your certificate authority"
		}
		switch {
		case now.After(cert.NotAfter):
			invalid = cmp.Or(invalid, fmt.Sprintf("%s expired on %s, so browsers reject it: %s",
				what, date(cert.NotAfter), remedy))
		case now.Before(cert.NotBefore):
			invalid = cmp.Or(invalid, fmt.Sprintf("%s is not valid yet: check this server's clock, or wait until %s",
				what, date(cert.NotBefore)))
		case cert.NotAfter.Sub(now) < min(expiryWarningPeriod, cert.NotAfter.Sub(cert.NotBefore)/4):
			ending = cmp.Or(ending, fmt.Sprintf("%s expires on %s: %s", what, date(cert.NotAfter), remedy))
		}
	}
	for _, name := range c.names {
		if pair.Leaf.VerifyHostname(name) != nil {
			invalid = cmp.Or(invalid,
				fmt.Sprintf("browsers reject the certificate in %s because it doesn't cover %s. Get a certificate for %s",
					c.certFile, name, strings.Join(c.names, " and ")))
		}
	}
	warn("certificate files", unusable)
	warn("certificate invalid", invalid)
	warn("certificate ending", ending)
	return pair.Leaf
}

// expiryWarningPeriod is how long before expiry a certificate causes a warning. A short-lived certificate causes one
// only in the last quarter of its lifetime, because ACME clients renew when a third is left.
const expiryWarningPeriod = 14 * 24 * time.Hour

// chainToCheck returns the certificates of a pair that a browser verifies: the leaf and its intermediates. It omits the
// root, because browsers use their own.
func chainToCheck(pair *tls.Certificate) []*x509.Certificate {
	path := []*x509.Certificate{pair.Leaf}
	for _, der := range pair.Certificate[1:] {
		cert, err := x509.ParseCertificate(der)
		if err != nil || !isIssuerOf(cert, path[len(path)-1]) || isIssuerOf(cert, cert) {
			break
		}
		path = append(path, cert)
	}
	return path
}
