// Package fingerprint computes the fingerprints of servers' public keys and converts them to and from their wire
// format. The public API exposes them as trust.Key.
package fingerprint

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
)

// Key is the first 144 bits of the SHA-256 of a public key's DER form; all zero is no key. It is an alias of the bare
// array, so that a trust.Key can be passed, assigned and compared without a conversion. To print one, convert it to a
// trust.Key.
type Key = [18]byte

// Of is the fingerprint of a certificate's key.
func Of(cert *x509.Certificate) Key {
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	return Key(sum[:])
}

// OfPublic is the fingerprint of a bare public key.
func OfPublic(public ed25519.PublicKey) Key {
	der, _ := x509.MarshalPKIXPublicKey(public) // knows the type
	return Of(&x509.Certificate{RawSubjectPublicKeyInfo: der})
}

// Known says that k is a key at all.
func Known(k Key) bool { return k != Key{} }

// Bytes converts for the wire, where no key is no bytes.
func Bytes(k Key) []byte {
	if !Known(k) {
		return nil
	}
	return k[:]
}

// From reads what Bytes wrote. Any other length is no key.
func From(b []byte) Key {
	if len(b) != len(Key{}) {
		return Key{}
	}
	return Key(b)
}
