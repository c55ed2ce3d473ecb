package trust

import (
	"encoding/base64"
	"fmt"

	"parley/realnet/internal/fingerprint"
)

// Key is the fingerprint of a server's public key: the first 144 bits of the SHA-256 of its DER encoding. There is no
// certificate authority, so servers and clients accept only the keys that they know. The zero Key means that there is
// no key.
type Key [18]byte

// String returns the key as 24 base64url characters, the form that users compare.
func (k Key) String() string { return base64.RawURLEncoding.EncodeToString(k[:]) }

// MarshalText returns the same text as String, or empty text for the zero Key.
func (k Key) MarshalText() ([]byte, error) {
	return base64.RawURLEncoding.AppendEncode(nil, fingerprint.Bytes(k)), nil
}

// UnmarshalText parses the output of MarshalText.
func (k *Key) UnmarshalText(text []byte) error {
	b, err := base64.RawURLEncoding.DecodeString(string(text))
	if err != nil || (len(b) != 0 && len(b) != len(k)) {
		return fmt.Errorf("%q is not a key of 24 characters", text)
	}
	*k = fingerprint.From(b)
	return nil
}
