package web

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/encodingtest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

const day = 24 * time.Hour

// issuedPair is a certificate with its key.
type issuedPair struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

// issue makes a certificate that is valid between two times from now. Without an issuer it signs itself.
func issue(t testing.TB, name string, by *issuedPair, from, until time.Duration) *issuedPair {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	p := &issuedPair{&x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(from),
		NotAfter: time.Now().Add(until)}, key}
	if by == nil {
		by = p
	}
	der, err := x509.CreateCertificate(rand.Reader, p.Certificate, by.Certificate, key.Public(), by.key)
	check(t, err)
	p.Certificate, err = x509.ParseCertificate(der)
	check(t, err)
	return p
}

func asPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func (p *issuedPair) certPEM() string { return asPEM("CERTIFICATE", p.Raw) }
func (p *issuedPair) keyPEM() string  { return asPEM("PRIVATE KEY", p.keyDER()) }

func (p *issuedPair) keyDER() []byte {
	der, _ := x509.MarshalPKCS8PrivateKey(p.key)
	return der
}

// saved writes the files of --web-cert and --web-key. Without a key there is no second one.
func saved(t *testing.T, cert, key string) (cfg Config) {
	cfg.Cert = filepath.Join(t.TempDir(), "cert")
	check(t, os.WriteFile(cfg.Cert, []byte(cert), 0o600))
	if key != "" {
		cfg.Key = filepath.Join(filepath.Dir(cfg.Cert), "key")
		check(t, os.WriteFile(cfg.Key, []byte(key), 0o600))
	}
	return cfg
}

// However the files were saved, the server sends the leaf first and then its issuers.
func TestCertificateAsPeopleSaveIt(t *testing.T) {
	root := issue(t, "root", nil, -day, 900*day)
	middle := issue(t, "middle", root, -day, 900*day)
	leaf := issue(t, "leaf", middle, -day, 90*day)
	chain := leaf.certPEM() + middle.certPEM() + root.certPEM()
	key := leaf.keyPEM()
	sec1, _ := x509.MarshalECPrivateKey(leaf.key)
	utf16 := func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" }
	expired := *leaf.Certificate
	expired.NotAfter = time.Now().Add(-time.Hour)
	old, err := x509.CreateCertificate(rand.Reader, &expired, middle.Certificate, leaf.key.Public(), middle.key)
	check(t, err)
	for name, files := range map[string][2]string{
		"byte-order marks": {"\ufeff" + leaf.certPEM() + "\ufeff" + middle.certPEM() + root.certPEM(), "\ufeff" + key},
		"UTF-16 and CRLF":  {utf16(strings.ReplaceAll(chain, "\n", "\r\n")), utf16(key)},
		"with attributes":  {chain, "Bag Attributes\n  friendlyName: leaf\n" + key},
		"reversed":         {root.certPEM() + middle.certPEM() + leaf.certPEM(), key},
		"shuffled, twice":  {root.certPEM() + leaf.certPEM() + chain, key},
		"with the old one": {asPEM("CERTIFICATE", old) + chain, key},
		"one file":         {key + chain, ""},
		"swapped":          {key, chain},
		"DER":              {string(slices.Concat(leaf.Raw, middle.Raw, root.Raw)), string(leaf.keyDER())},
		"SEC 1":            {chain, asPEM("EC PARAMETERS", []byte{6, 0}) + asPEM("EC PRIVATE KEY", sec1)},
	} {
		site, err := New(saved(t, files[0], files[1]))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if !slices.EqualFunc(site.cert.lastGood.Certificate, [][]byte{leaf.Raw, middle.Raw, root.Raw}, bytes.Equal) {
			t.Errorf("%s: another chain", name)
		}
	}
}

// A file of certificates and keys may have a byte order mark, CRLF or UTF-16.
func TestKeyFileEncodings(t *testing.T) {
	p := issue(t, "leaf", nil, -day, day)
	encodingtest.Check(t, p.certPEM()+p.keyPEM(), func(file string) ([][]byte, error) {
		site, err := New(saved(t, file, ""))
		if err != nil {
			return nil, err
		}
		return site.cert.lastGood.Certificate, nil
	})
	encodingtest.Check(t, p.certPEM(), func(file string) (string, error) { return readRoots(saved(t, file, "").Cert) })
}

// Files that cannot be used are refused with the cause.
func TestCertificateRefusalNamesTheCause(t *testing.T) {
	p := issue(t, "leaf", nil, -day, day)
	other := issue(t, "other", nil, -day, day)
	cert := p.certPEM()
	key := p.keyPEM()
	head := func(text string) string { b, _ := hex.DecodeString(text); return string(b) }
	for _, c := range [][3]string{
		{cert, asPEM("ENCRYPTED PRIVATE KEY", []byte("x")), "encrypted key"},
		{cert, strings.Replace(key, "\n", "\nProc-Type: 4,ENCRYPTED\n\n", 1), "openssl pkey"},
		{cert, head("3081ec305706092a864886f70d01050d304a"), "encrypted key"},
		{head("3082041f020103308203d506092a864886f70d010701a082"), "", "PKCS#12"},
		{head("308201a406092a864886f70d010702a082"), key, "-inform DER"},
		{asPEM("PKCS7", []byte("x")), key, "PKCS#7"},
		{asPEM("CERTIFICATE REQUEST", []byte("x")), key, "is a certificate request"},
		{cert, asPEM("OPENSSH PRIVATE KEY", []byte("x")), "OPENSSH"},
		{cert[:100], key, "is truncated"},
		{strings.ReplaceAll(cert, "\n", ""), key, "joined into one line"},
		{cert + "> " + strings.ReplaceAll(other.certPEM(), "\n", "\n> "), key, "quoted"},
		{"\xff\xfe" + strings.Join(strings.Split(cert, ""), "\x00") + "\x00" + other.certPEM(), key, "continues in UTF-8"},
		{cert[:40] + cert[44:], key, "cannot be parsed"},
		{"\n", key, "is empty"},
		{"<html>", key, "neither a certificate nor a key"},
		{cert, cert, "no private key"},
		{key, key, "no certificate"},
		{other.certPEM(), key, "doesn't match any certificate"},
	} {
		_, err := New(saved(t, c[0], c[1]))
		contains(t, fmt.Sprint(err), c[2])
	}
}

// A certificate causes a warning before it is valid, near its end, and after it. So does its issuer.
func TestCertificateDates(t *testing.T) {
	root := issue(t, "root", nil, -900*day, -day) // browsers have their own
	for _, c := range []struct {
		from, until, issuerUntil time.Duration
		want                     string
	}{
		{-60 * day, 30 * day, 900 * day, ""},
		{-4 * day, 2 * day, 900 * day, ""},
		{-80 * day, 10 * day, 900 * day, "expires on"},
		{-90 * day, -time.Hour, 900 * day, "expired on"},
		{time.Hour, 90 * day, 900 * day, "not valid yet"},
		{-day, 90 * day, -time.Hour, `the issuer "middle"`},
	} {
		middle := issue(t, "middle", root, -900*day, c.issuerUntil)
		leaf := issue(t, "leaf", middle, c.from, c.until)
		site, err := New(saved(t, leaf.certPEM()+middle.certPEM()+root.certPEM(), leaf.keyPEM()))
		check(t, err)
		var said string
		site.cert.updateWarnings(func(_, text string) { said += text }, time.Now())
		if !strings.Contains(said, c.want) || (c.want == "" && said != "") {
			t.Errorf("%+v: %q", c, said)
		}
	}
}

// Status shows an expired certificate, and a renewal that cannot be used. Both warnings end with a good renewal.
func TestCertificateWarningEndsWithRenewal(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	old := issue(t, "old", nil, -90*day, -day)
	renewed := issue(t, "new", nil, -day, 90*day)
	cfg := saved(t, old.certPEM(), old.keyPEM())
	c := start(t, cfg, realnettest.Options{})
	said := func() string { return strings.Join(c.Status(0).GetWarnings(), "\n") }
	c.Until("a warning of the end", func() bool { return strings.Contains(said(), "expired on") })
	check(t, os.WriteFile(cfg.Cert, []byte(renewed.certPEM()), 0o600))
	c.Until("a warning of the key", func() bool { return strings.Contains(said(), "doesn't match any certificate") })
	check(t, os.WriteFile(cfg.Key, []byte(renewed.keyPEM()), 0o600))
	c.Until("no warning", func() bool { return !strings.Contains(said(), "certificate") })
}

// Any file gives a pair or an error.
func FuzzKeyFile(f *testing.F) {
	p := issue(f, "leaf", nil, -day, day)
	f.Add([]byte(p.certPEM() + p.keyPEM()))
	f.Add(p.Raw)
	f.Fuzz(func(t *testing.T, data []byte) {
		file := parseKeyFile("file", data)
		if pair, err := matchKeyPair(file, file); (pair == nil) == (err == nil) {
			t.Errorf("got %v, %v", pair, err)
		}
	})
}
