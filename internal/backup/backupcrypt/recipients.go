// Package backupcrypt encrypts backups and their attachments with age, and parses age keys. As in age, a recipient is a
// public key and an identity is the matching secret key. Errors never include a key, because users confuse the two.
package backupcrypt

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"
)

// Setting is the name of the cluster setting that lists the recipients of scheduled backups.
const Setting = "backup-recipient"

// LostKeyWarning is shown to users who turn on backup encryption.
const LostKeyWarning = "warning: if you lose the secret key, you lose these backups: nobody can restore them. Keep it in two places, away from the servers"

// Recipients is a set of age public keys. Data encrypted for the set can be decrypted with any one matching secret key.
type Recipients struct {
	text      string // the keys, sorted and comma-separated
	keys      []age.Recipient
	emptySize int64 // size of an encrypted empty file
}

// ParseRecipients parses public keys separated by commas or spaces, or the contents of a recipients file, including
// comments. It accepts X25519 keys and post-quantum keys, but not both together.
func ParseRecipients(text string) (*Recipients, error) {
	if IsSecret(text) {
		return nil, errors.New(
			"that is the secret key, which must not be stored on a server. Pass the public key: age-keygen -y FILE prints it",
		)
	}
	text = strings.ReplaceAll(text, "\ufeff", "")
	words := strings.Fields(separators.Replace(commentPattern.ReplaceAllString(text, " ")))
	if (len(words) == 0 && strings.Contains(text, "age1")) || keyInTrailingComment.MatchString(text) {
		return nil, errors.New(
			"a key is inside a comment, which extends from # to the end of the line. Pass only the keys, age1…",
		)
	}
	if len(words) == 0 {
		return nil, errors.New("it is empty. Pass a public key: age-keygen -y FILE prints it")
	}
	words = slices.Compact(slices.Sorted(slices.Values(words)))
	r := &Recipients{text: strings.Join(words, ",")}
	for _, word := range words {
		key, err := parseRecipient(word)
		if err != nil {
			return nil, explainRecipient(text, word)
		}
		r.keys = append(r.keys, key)
	}
	if slices.ContainsFunc(words, IsPostQuantum) && slices.ContainsFunc(words, func(key string) bool { return !IsPostQuantum(key) }) {
		return nil, errors.New("age cannot combine post-quantum keys (age1pq1…) with other keys, which would cancel their " +
			"protection. Pass keys of one kind")
	}
	var empty bytes.Buffer
	if err := r.Encrypt(&empty, func(io.Writer) error { return nil }); err != nil {
		return nil, err
	}
	r.emptySize = int64(empty.Len())
	return r, nil
}

func parseRecipient(key string) (age.Recipient, error) {
	if IsPostQuantum(key) {
		return age.ParseHybridRecipient(key)
	}
	return age.ParseX25519Recipient(key)
}

// IsPostQuantum reports whether a public key, or the first one in a list, is a post-quantum key.
func IsPostQuantum(key string) bool { return strings.HasPrefix(key, "age1pq1") }

var (
	commentPattern = regexp.MustCompile(`(^|[\s,])#[^\r\n]*`)
	separators     = strings.NewReplacer(",", " ", ";", " ", `"`, " ", "'", " ")

	// keyInTrailingComment matches a key in a comment that follows another key, as when lines were joined. That key was
	// probably meant as a recipient, and its owner would not discover that it was skipped until a restore.
	keyInTrailingComment = regexp.MustCompile(`(^|[\r\n])[^#\r\n]*age1[^#\r\n]*#[^\r\n]*age1\w{58}`)
)

// explainRecipient returns an error that describes what the user passed instead of a public key. word is the part of
// text that failed to parse.
func explainRecipient(text, word string) error {
	const form = "A public key begins with age1 and has 62 characters, or 1,959 if it is post-quantum: age-keygen -y FILE prints it"
	_, statErr := os.Stat(word)
	switch {
	case strings.Contains(text, "ssh-ed25519 ") || strings.Contains(text, "ssh-rsa "):
		return errors.New("that is an SSH key, and only age keys are supported. " + form)
	case statErr == nil || (strings.ContainsAny(text, `/\.`) && !strings.Contains(text, "age1")) ||
		strings.Contains(word, "/"):
		return errors.New(`that is a file path, not a key. ` +
			`Pass its contents, "$(cat FILE)", or for a secret key's file "$(age-keygen -y FILE)"`)
	case strings.Contains(text, "age1") && strings.ContainsAny(text, ":=") && !strings.HasPrefix(word, "age1"):
		return errors.New("there is other text next to the key, such as a label. Pass only the key, age1…")
	}
	return errors.New("a key is mistyped or has an unsupported type. " + form)
}

// IsSecret reports whether text contains an age secret key.
func IsSecret(text string) bool {
	text = strings.ToUpper(text)
	return strings.Contains(text, "AGE-SECRET-KEY-1") || strings.Contains(text, "AGE-SECRET-KEY-PQ-1")
}

// String returns the keys, sorted and comma-separated, or "" if r is nil.
func (r *Recipients) String() string {
	if r == nil {
		return ""
	}
	return r.text
}

// Hash returns an HMAC of data, keyed with the recipients. Encrypted files don't reveal their recipients, so access to
// the files is not enough to compute it.
func (r *Recipients) Hash(data []byte) [sha256.Size]byte {
	mac := hmac.New(sha256.New, []byte(r.text))
	mac.Write(data)
	return [sha256.Size]byte(mac.Sum(nil))
}

// Fingerprint identifies the set of recipients without revealing the keys. It returns "" if r is nil.
func (r *Recipients) Fingerprint() string {
	if r == nil {
		return ""
	}
	return fmt.Sprintf("%.8x", r.Hash(nil))
}

// Encrypt encrypts the output of write and writes it to w. If write fails, the final chunk is omitted, so the output
// can't be mistaken for a complete file.
func (r *Recipients) Encrypt(w io.Writer, write func(io.Writer) error) error {
	plain, err := age.Encrypt(w, r.keys...)
	if err != nil {
		return err
	}
	if err := write(plain); err != nil {
		return err
	}
	return plain.Close()
}

// EncryptReader returns a reader of the encrypted contents of plain.
func (r *Recipients) EncryptReader(plain io.Reader) (io.Reader, error) {
	return age.EncryptReader(plain, r.keys...)
}

// Size returns the ciphertext size for a plaintext of the given size. Bucket uploads need the size in advance.
func (r *Recipients) Size(plain int64) int64 {
	// The chunk and authentication tag sizes are specified at age-encryption.org/v1.
	const (
		chunk = 64 << 10
		tag   = 16
	)
	return r.emptySize + plain + max(plain-1, 0)/chunk*tag
}
