package web

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/text/textfile"
)

// keyFile is the parsed content of a --web-cert or --web-key file. Either file may contain certificates and keys, in
// any order.
type keyFile struct {
	name  string
	certs []*x509.Certificate
	keys  []crypto.Signer

	unparsedCerts [][]byte // certificates that Go can't parse; still served, since browsers may accept them
	problem       error    // the first unusable content in the file, and how to fix it
}

func parseKeyFile(name string, data []byte) *keyFile {
	f := &keyFile{name: name}
	if f.addDER(data) {
		return f
	}
	text, err := textfile.Decode(data)
	var blocks []*pem.Block
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block)
	}
	switch begun := strings.Count(text, pemBegin); {
	case strings.TrimSpace(text) == "":
		f.setProblem("is empty")
	case err != nil && data[0] != derSequence:
		f.setProblem("cannot be read: %v", err)
	case begun > strings.Count(text, "-----END"):
		f.setProblem("is truncated: a BEGIN line has no END line. Copy the whole file")
	case begun > len(blocks):
		// encoding/pem skips a malformed block. Using the other blocks could serve an incomplete chain.
		f.setProblem("has a PEM block that is corrupt, indented, quoted or joined into one line. Use the file as it was issued")
	case len(blocks) == 0:
		f.explainDER(data)
	case data[0] >= 0xfe && bytes.Contains(data, []byte(pemBegin)):
		f.setProblem("begins in UTF-16 and continues in UTF-8. Save its parts as UTF-8 before you join them")
	default:
		for _, block := range blocks {
			f.addPEM(block)
		}
	}
	return f
}

const (
	pemBegin    = "-----BEGIN"
	derSequence = 0x30 // the first byte of every DER certificate, key and container
)

func (f *keyFile) addPEM(block *pem.Block) {
	der := block.Bytes
	switch kind := block.Type; {
	case kind == "ENCRYPTED PRIVATE KEY" || block.Headers["Proc-Type"] == "4,ENCRYPTED":
		f.suggestConversion(encryptedKey)
	case kind == "PKCS7":
		f.suggestConversion(pkcs7)
	case kind == "TRUSTED CERTIFICATE":
		// OpenSSL appends its trust settings after the certificate.
		var cert asn1.RawValue
		_, _ = asn1.Unmarshal(der, &cert)
		f.addDER(cert.FullBytes)
	case strings.HasSuffix(kind, "PARAMETERS") || f.addDER(der):
	case strings.HasSuffix(kind, "REQUEST"):
		f.setProblem("is a certificate request; use the certificate that was issued for it")
	case kind == "CERTIFICATE":
		_, err := x509.ParseCertificate(der)
		f.setProblem("contains a certificate that cannot be parsed (%v)", err)
		if len(der) > 0 {
			f.unparsedCerts = append(f.unparsedCerts, der)
		}
	default:
		f.setProblem("contains a %q block that is corrupt or cannot be used for TLS", kind)
	}
}

// addDER adds the certificates or private key in der, and reports whether it found any.
func (f *keyFile) addDER(der []byte) bool {
	if certs, err := x509.ParseCertificates(der); err == nil {
		f.certs = append(f.certs, certs...)
		return len(certs) > 0
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		key, err = x509.ParsePKCS1PrivateKey(der)
	}
	if err != nil {
		key, err = x509.ParseECPrivateKey(der)
	}
	signer, ok := key.(crypto.Signer)
	if ok = ok && err == nil; ok {
		f.keys = append(f.keys, signer)
	}
	return ok
}

// These messages explain how to convert unsupported files. Encrypted files are unsupported because servers start
// unattended, with nobody to enter a passphrase.
const (
	encryptedKey = "has an encrypted key. Decrypt it, and pass the result as --web-key: openssl pkey"
	pkcs12       = "is a PKCS#12 file. Convert it, and pass the result as --web-cert and --web-key: openssl pkcs12 -nodes"
	pkcs7        = "is a PKCS#7 file. Convert it, and pass the result as --web-cert: openssl pkcs7 -print_certs"
)

// explainDER records why a binary file is unusable, identifying its format from the first bytes. It searches for
// markers instead of parsing, because the length fields vary in size and may use BER's indefinite form.
func (f *keyFile) explainDER(data []byte) {
	const pkcs = "\x2a\x86\x48\x86\xf7\x0d\x01" // the OID 1.2.840.113549.1
	head := string(data[:min(len(data), 32)])
	switch isDER := head[0] == derSequence; {
	case isDER && strings.Contains(head, "\x02\x01\x03\x30") && strings.Contains(head, pkcs+"\x07"):
		// A PKCS#12 file starts with version 3, followed by PKCS#7 data.
		f.suggestConversion(pkcs12)
	case isDER && strings.Contains(head, pkcs+"\x07\x02"):
		f.suggestConversion(pkcs7 + " -inform DER")
	case isDER && (strings.Contains(head, pkcs+"\x05") || strings.Contains(head, pkcs+"\x0c")):
		f.suggestConversion(encryptedKey)
	default:
		f.setProblem("is neither a certificate nor a key in PEM or DER")
	}
}

func (f *keyFile) setProblem(format string, args ...any) {
	f.problem = cmp.Or(f.problem, fmt.Errorf("%s %s", f.name, fmt.Sprintf(format, args...)))
}

// suggestConversion records a problem whose text ends with an openssl command, and appends the input and output file
// names. The output never overwrites the original file.
func (f *keyFile) suggestConversion(text string) {
	f.setProblem("%s -in %q -out %q", text, f.name, strings.TrimSuffix(f.name, filepath.Ext(f.name))+"-converted.pem")
}

// matchKeyPair finds a private key and its matching certificate in the two files, and orders the chain.
func matchKeyPair(cert, key *keyFile) (*tls.Certificate, error) {
	certs := slices.Concat(cert.certs, key.certs)
	keys := slices.Concat(key.keys, cert.keys)
	// A file may contain an old certificate as well as its renewal. Put currently valid certificates first, and
	// otherwise keep the order of the file.
	now := time.Now()
	invalid := func(c *x509.Certificate) bool { return now.Before(c.NotBefore) || now.After(c.NotAfter) }
	valid := slices.DeleteFunc(slices.Clone(certs), invalid)
	certs = append(valid, slices.DeleteFunc(certs, func(c *x509.Certificate) bool { return !invalid(c) })...)
	for _, k := range keys {
		public, ok := k.Public().(interface{ Equal(crypto.PublicKey) bool })
		fits := func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) }
		if i := slices.IndexFunc(certs, fits); i >= 0 {
			leaf := certs[i]
			chain := append(chainOf(leaf, slices.DeleteFunc(certs, fits)), cert.unparsedCerts...)
			return &tls.Certificate{Certificate: chain, PrivateKey: k, Leaf: leaf}, nil
		}
	}
	names := strings.Join(slices.Compact([]string{cert.name, key.name}), " or ")
	switch {
	case len(certs) == 0:
		return nil, cmp.Or(cert.problem, key.problem, fmt.Errorf("%s contains only a key, and no certificate", names))
	case len(keys) == 0:
		return nil, cmp.Or(key.problem, cert.problem,
			fmt.Errorf("%s contains only certificates, and no private key", names))
	}
	var subjects []string
	for _, c := range certs {
		subjects = append(subjects, cmp.Or(c.Subject.CommonName, strings.Join(c.DNSNames, " ")))
	}
	return nil, cmp.Or(cert.problem, key.problem,
		fmt.Errorf("the key doesn't match any certificate in %s, which is for %q. Use the web app's own certificate and the key with which it was requested",
			names, subjects))
}

// chainOf returns the leaf, then each certificate's issuer in turn, then any remaining certificates, through which a
// browser may reach a different root.
func chainOf(leaf *x509.Certificate, others []*x509.Certificate) (chain [][]byte) {
	for next := leaf; ; {
		chain = append(chain, next.Raw)
		if others = slices.DeleteFunc(others, next.Equal); len(others) == 0 {
			return chain
		}
		next = others[max(0, slices.IndexFunc(others, func(c *x509.Certificate) bool { return isIssuerOf(c, next) }))]
	}
}

func isIssuerOf(issuer, cert *x509.Certificate) bool {
	return bytes.Equal(issuer.RawSubject, cert.RawIssuer)
}
