package backupcrypt

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
)

// GenerateKey returns a new secret key, and the text of a key file as age-keygen writes it.
func GenerateKey() (keys Identities, file string, err error) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, "", err
	}
	return Identities{key}, fmt.Sprintf("# public key: %s\n%s\n", key.Recipient(), key), nil
}

// PublicKeys returns the comma-separated public keys of the set.
func (keys Identities) PublicKeys() string {
	var public []string
	for _, identity := range keys {
		switch key := identity.(type) {
		case *age.X25519Identity:
			public = append(public, key.Recipient().String())
		case *age.HybridIdentity:
			public = append(public, key.Recipient().String())
		}
	}
	return strings.Join(public, ",")
}

// Match reports whether the keys can decrypt what is encrypted for r.
func (keys Identities) Match(r *Recipients) bool {
	var sample bytes.Buffer
	err := r.Encrypt(&sample, func(io.Writer) error { return nil })
	if err == nil {
		_, err = keys.Decrypt(&sample)
	}
	return err == nil
}
