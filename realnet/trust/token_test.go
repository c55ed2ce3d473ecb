package trust

import (
	"crypto/sha256"
	"regexp"
	"testing"
)

// A token fits into a URL and a shell as it is, each is new, and its hash is the SHA-256 of its text, as other
// languages compute it.
func TestNewToken(t *testing.T) {
	token, hash := NewToken()
	other, _ := NewToken()
	if !regexp.MustCompile(`^[a-z2-7]{32}$`).MatchString(token) || token == other ||
		hash != sha256.Sum256([]byte(token)) {
		t.Errorf("%q has the hash %x; the next token is %q", token, hash, other)
	}
}
