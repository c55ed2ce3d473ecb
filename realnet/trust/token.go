package trust

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"

	"parley/core/chat"
)

// tokenLetters need no quoting in a URL or a shell, and pass the checks that senders of webhooks make.
var tokenLetters = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567")

// NewToken draws the token of a webhook or a bot: 160 random bits as 32 letters and digits. Commands take only its
// hash, so nobody can show the token again.
func NewToken() (token string, hash chat.InviteHash) {
	var bits [20]byte
	rand.Read(bits[:]) // never fails
	token = tokenLetters.EncodeToString(bits[:])
	return token, TokenHash(token)
}

// TokenHash is what the servers know of the token of a webhook or a bot.
func TokenHash(token string) chat.InviteHash { return sha256.Sum256([]byte(token)) }
