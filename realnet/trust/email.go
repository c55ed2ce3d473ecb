package trust

import (
	"encoding/base64"
	"errors"
	"regexp"

	"parley/core/chat"
	"parley/realnet/internal/pasted"
	"parley/realnet/wire"
)

var confirmationLink = regexp.MustCompile(`^https?://[^/#]+/email(?:\?[^#]*)?#([\w.-]{1,32})\.([\w-]{22})$`)

// ParseConfirmation finds an email confirmation link in pasted text. It returns the command that confirms the
// address, and the name of the account that must send it.
func ParseConfirmation(text string) (cmd chat.ConfirmEmail, account string, err error) {
	m := confirmationLink.FindStringSubmatch(pasted.Token(text))
	if m == nil {
		return cmd, "", errors.New("this is not a complete confirmation link, which looks like https://NAME/email#…")
	}
	code, err := base64.RawURLEncoding.DecodeString(m[2])
	return chat.ConfirmEmail{Hash: wire.HashInvite(code)}, m[1], err
}
