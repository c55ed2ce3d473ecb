// Package fingerprint computes the fingerprints of servers' public keys and converts them to and from their wire
// format. The public API exposes them as trust.Key.
package fingerprint

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
)

// Key is the first 144 bits of the SHA-256 of a DER-encoded public key. The zero value means that there is no key. Key
// is an alias of the array type, so that a trust.Key can be passed, assigned and compared without a conversion. To
// print a Key, convert it to a trust.Key.
type Key = [18]byte

// Of returns the fingerprint of a certificate's public key.
func Of(cert *x509.Certificate) Key {
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	return Key(sum[:])
}

// OfPublic returns the fingerprint of an Ed25519 public key.
func OfPublic(public ed25519.PublicKey) Key {
	der, _ := x509.MarshalPKIXPublicKey(public) // can't fail for this key type
	return Of(&x509.Certificate{RawSubjectPublicKeyInfo: der})
}

// IsSet reports whether k is not the zero Key.
func IsSet(k Key) bool { return k != Key{} }

// Bytes returns the wire format of k, which is empty for the zero Key.
func Bytes(k Key) []byte {
	if !IsSet(k) {
		return nil
	}
	return k[:]
}

// From parses the wire format that Bytes returns. It returns the zero Key if b has the wrong length.
func From(b []byte) Key {
	if len(b) != len(Key{}) {
		return Key{}
	}
	return Key(b)
}
