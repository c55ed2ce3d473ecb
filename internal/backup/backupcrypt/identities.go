package backupcrypt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"

	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// Magic is the prefix of every age-encrypted file.
const Magic = "age-encryption.org/"

// IsEncrypted reports whether a file that begins with these bytes is encrypted.
func IsEncrypted(start []byte) bool { return bytes.HasPrefix(start, []byte(Magic)) }

// Errors for an encrypted file that can't be decrypted with the supplied keys.
var (
	ErrNoKey    = errors.New("it is encrypted, and needs --identity FILE")
	errWrongKey = errors.New("it is not encrypted for any key in --identity")
)

// IsKeyError reports whether decryption failed because no key, or the wrong key, was supplied.
func IsKeyError(err error) bool { return errors.Is(err, ErrNoKey) || errors.Is(err, errWrongKey) }

// Identities is a set of age secret keys.
type Identities []age.Identity

// ReadIdentities parses a key file written by age-keygen, even if an editor has saved it as UTF-16.
func ReadIdentities(r io.Reader) (keys Identities, err error) {
	data, err := bounded.ReadAll(r, bounded.Config)
	if err != nil {
		return nil, err
	}
	if IsEncrypted(data) || bytes.Contains(data, []byte("BEGIN AGE ENCRYPTED FILE")) {
		return nil,
			errors.New("the key file is encrypted. If it is a key with a passphrase, pipe age -d FILE into --identity -")
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if strings.HasPrefix(line, "age1") {
			return nil, fmt.Errorf("line %d is a public key, which cannot decrypt", i+1)
		}
		key, err := age.ParseIdentities(strings.NewReader(line))
		if err != nil {
			return nil, fmt.Errorf("line %d %s", i+1, explainIdentity(line))
		}
		keys = append(keys, key...)
	}
	if len(keys) == 0 && IsSecret(text) {
		return nil,
			errors.New("its key is inside a comment, probably because lines were joined. Put the key on its own line")
	}
	if len(keys) == 0 {
		return nil, errors.New("it has no key")
	}
	return keys, nil
}

// explainIdentity describes why line is not a valid secret key.
func explainIdentity(line string) string {
	switch {
	case IsSecret(line) && strings.ContainsAny(line, " \t\"'=:,;\\"):
		return "has other text next to the key, such as quotes or a name. Put the key alone on its line"
	case strings.Contains(line, "PRIVATE KEY-----"):
		return "begins an SSH or TLS key, not an age secret key"
	}
	return "is not an age secret key, or is mistyped"
}

// Decrypt returns a reader of the plaintext of r. The reader fails when it reaches corrupt or truncated data.
func (keys Identities) Decrypt(r io.Reader) (io.Reader, error) {
	// The keys are cloned because age sorts them in place.
	plain, err := age.Decrypt(r, slices.Clone(keys)...)
	return plain, keys.explainError(err)
}

// DecryptAt is Decrypt with random access. The file's end must be intact.
func (keys Identities) DecryptAt(r io.ReaderAt, size int64) (*io.SectionReader, error) {
	plain, size, err := age.DecryptReaderAt(r, size, slices.Clone(keys)...)
	if err != nil {
		return nil, keys.explainError(err)
	}
	return io.NewSectionReader(plain, 0, size), nil
}

func (keys Identities) explainError(err error) error {
	switch _, wrong := errors.AsType[*age.NoIdentityMatchError](err); {
	case err == nil:
		return nil
	case len(keys) == 0:
		return ErrNoKey
	case wrong:
		return errWrongKey
	}
	return fmt.Errorf("it is corrupt or truncated: %w", err)
}
