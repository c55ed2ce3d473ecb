package trust

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"

	"parley/core/chat"
)

// tokenEncoding uses characters that need no quoting in a URL or a shell, and that pass the URL validation of webhook
// senders.
var tokenEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567")

// NewToken generates a webhook or bot token: 160 random bits, encoded as 32 letters and digits. Commands contain only
// its hash, so the token can't be retrieved later.
func NewToken() (token string, hash chat.InviteHash) {
	var bits [20]byte
	rand.Read(bits[:]) // never fails
	token = tokenEncoding.EncodeToString(bits[:])
	return token, TokenHash(token)
}

// TokenHash returns the hash of a webhook or bot token, which is all that the servers store.
func TokenHash(token string) chat.InviteHash { return sha256.Sum256([]byte(token)) }
