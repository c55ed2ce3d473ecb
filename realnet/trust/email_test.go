package trust

import (
	"encoding/base64"
	"testing"

	"parley/realnet/wire"
)

// A confirmation link can be wrapped and quoted at any position, and a truncated link is rejected.
func TestParseConfirmation(t *testing.T) {
	code := []byte("sixteen \xff\xfe bytes")
	link := "https://chat.example.com/email#ada.l." + base64.RawURLEncoding.EncodeToString(code)
	for i := range len(link) {
		text := "\ufeffOpen <" + link[:i] + "\r\n> " + link[i:] + "> to confirm."
		cmd, name, err := ParseConfirmation(text)
		if err != nil || name != "ada.l" || cmd.Hash != wire.HashInvite(code) {
			t.Errorf("%q: got %v for %q, %v", text, cmd, name, err)
		}
		if _, _, err := ParseConfirmation(link[:i]); err == nil {
			t.Errorf("%q was accepted", link[:i])
		}
	}
}
