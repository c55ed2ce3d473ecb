package web

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"parley/realnet"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/wire"
)

// certificate is a key pair in two files that somebody else renews.
type certificate struct {
	certFile, keyFile string
	names             []string // that it must cover

	mu                sync.Mutex
	certData, keyData []byte           // as read last
	bad               error            // why those cannot be used
	good              *tls.Certificate // the last pair that could
}

// load gives the newest good pair, and says why the files as they are now cannot be used.
func (c *certificate) load() (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	certData, certErr := os.ReadFile(c.certFile)
	keyData, keyErr := os.ReadFile(c.keyFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return c.good, err
	}
	if c.good == nil || !bytes.Equal(certData, c.certData) || !bytes.Equal(keyData, c.keyData) {
		c.certData = certData
		c.keyData = keyData
		var pair *tls.Certificate
		if pair, c.bad = pairUp(parseKeyFile(c.certFile, certData), parseKeyFile(c.keyFile, keyData)); c.bad == nil {
			c.good = pair
		}
	}
	return c.good, c.bad
}

// config offers HTTP/1.1 only: one request at a time on a connection, so the limits on connections bound requests, too.
func (c *certificate) config() *tls.Config {
	return &tls.Config{NextProtos: []string{"http/1.1"}, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		cert, _ := c.load() // watch reports the error
		return cert, nil
	}}
}

// watch keeps the server's status up to date until ctx ends.
func (c *certificate) watch(ctx context.Context, g *realnet.Gateway) {
	for httpbase.Pause(ctx, time.Second) {
		c.report(g)
	}
}

func (c *certificate) report(g *realnet.Gateway) {
	leaf := c.warn(g.Warn, time.Now())
	name := cmp.Or(certifiedHost(leaf, nil), strings.Join(leaf.DNSNames, " "), c.certFile)
	g.Certificates().ShowCertificate(&wire.CertificateStatus{Name: name, NotBeforeMs: leaf.NotBefore.UnixMilli(),
		NotAfterMs: leaf.NotAfter.UnixMilli()})
}

// warn begins and ends the warnings about the certificate, and returns it. Each has a topic of its own, so each is
// logged when it begins.
func (c *certificate) warn(warn func(topic, text string), now time.Time) *x509.Certificate {
	var unusable, invalid, ending string
	pair, err := c.load()
	if err != nil {
		unusable = fmt.Sprintf(
			"the page keeps its old certificate, because --web-cert and --web-key cannot be used: %v", err,
		)
	}
	date := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }
	for i, cert := range needed(pair) {
		what := "the page's certificate in " + c.certFile
		remedy := "renew it; the server needs no restart"
		if i > 0 {
			what = fmt.Sprintf("the issuer %q of %s", cert.Subject.CommonName, what)
			remedy = "get the current chain from your certificate authority"
		}
		switch {
		case now.After(cert.NotAfter):
			invalid = cmp.Or(invalid, fmt.Sprintf("%s expired on %s, so browsers refuse the page: %s",
				what, date(cert.NotAfter), remedy))
		case now.Before(cert.NotBefore):
			invalid = cmp.Or(invalid, fmt.Sprintf("%s is not valid yet: check this server's clock, or wait until %s",
				what, date(cert.NotBefore)))
		case cert.NotAfter.Sub(now) < min(endsSoon, cert.NotAfter.Sub(cert.NotBefore)/4):
			ending = cmp.Or(ending, fmt.Sprintf("%s expires on %s: %s", what, date(cert.NotAfter), remedy))
		}
	}
	for _, name := range c.names {
		if pair.Leaf.VerifyHostname(name) != nil {
			invalid = cmp.Or(invalid,
				fmt.Sprintf("the page's certificate in %s is not for %s, so browsers refuse that name: get one for %s",
					c.certFile, name, strings.Join(c.names, " and ")))
		}
	}
	warn("certificate files", unusable)
	warn("certificate invalid", invalid)
	warn("certificate ending", ending)
	return pair.Leaf
}

// endsSoon is how long before its end a certificate causes a warning. One that lasts only days does so in its last
// quarter, because ACME clients renew when a third is left.
const endsSoon = 14 * 24 * time.Hour

// needed lists the certificates of a pair that a browser checks: the leaf and its issuers. Browsers have
// their own roots.
func needed(pair *tls.Certificate) []*x509.Certificate {
	path := []*x509.Certificate{pair.Leaf}
	for _, der := range pair.Certificate[1:] {
		cert, err := x509.ParseCertificate(der)
		if err != nil || !issued(cert, path[len(path)-1]) || issued(cert, cert) {
			break
		}
		path = append(path, cert)
	}
	return path
}
