package trust

import (
	"encoding/base64"
	"fmt"

	"parley/realnet/internal/fingerprint"
)

// Key names a server's public key: the first 144 bits of the SHA-256 of its DER form. There is no certificate
// authority; servers and clients accept exactly the keys that they know. The zero Key is none.
type Key [18]byte

// String gives the 24 characters that people compare.
func (k Key) String() string { return base64.RawURLEncoding.EncodeToString(k[:]) }

// MarshalText is String, and nothing for no key.
func (k Key) MarshalText() ([]byte, error) {
	return base64.RawURLEncoding.AppendEncode(nil, fingerprint.Bytes(k)), nil
}

// UnmarshalText reads what MarshalText wrote.
func (k *Key) UnmarshalText(text []byte) error {
	b, err := base64.RawURLEncoding.DecodeString(string(text))
	if err != nil || (len(b) != 0 && len(b) != len(k)) {
		return fmt.Errorf("%q is not a key of 24 characters", text)
	}
	*k = fingerprint.From(b)
	return nil
}
