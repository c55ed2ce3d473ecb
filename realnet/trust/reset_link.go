package trust

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/realnet/internal/pasted"
	"parley/realnet/wire"
)

// ResetLink is a single-use secret that lets its holder choose a new password for an account. It has two forms:
//
//	https://chat.example.com/reset#NAME.CODE
//	parley://10.0.0.1:2056,10.0.0.2:2056/reset#KEYS.NAME.CODE
type ResetLink struct {
	Invitation Invitation // the cluster's addresses and keys, and the reset code
	Name       string
}

// NewReset generates a random code, and returns it with the command that creates a password reset link for an account.
// The command contains only the code's hash.
func NewReset(name string, life time.Duration) (code []byte, cmd chat.CreateReset) {
	code, invite := NewInvite(1, life, false)
	return code, chat.CreateReset{Name: name, Hash: invite.Hash, LifeNs: invite.LifeNs}
}

func (l ResetLink) secret() string {
	return l.Name + "." + base64.RawURLEncoding.EncodeToString(l.Invitation.Code)
}

// link returns the reset link for the web app at the URL page.
func (l ResetLink) link(page string) string { return page + "/reset#" + l.secret() }

// String returns the parley:// form of the link, which works without the web app.
func (l ResetLink) String() string {
	where := Invitation{Servers: l.Invitation.Servers, Keys: l.Invitation.Keys}
	return strings.Replace(where.String(), "/#", "/reset#", 1) + "." + l.secret()
}

// Text returns the form of the link to share: the web app link if other machines can open it, and String otherwise.
func (l ResetLink) Text(page string) string {
	if strings.HasPrefix(page, "https://") {
		return l.link(page)
	}
	return l.String()
}

// ResolveResetLink parses a reset link in either form, in the same way as ResolveInvitation. The code is not sent
// anywhere and never appears in an error.
func ResolveResetLink(ctx context.Context, text string) (l ResetLink, err error) {
	where, secret, _ := strings.Cut(pasted.Token(text), "#")
	where, _, _ = strings.Cut(where, "?") // email link scanners may add a query string
	where, ok := strings.CutSuffix(where, "/reset")
	if !ok {
		return l, fmt.Errorf("this is not a valid reset link: reset links look like https://NAME/reset#… or %s…/reset#…",
			invitationScheme)
	}
	invite := where + "/join"
	if strings.HasPrefix(where, invitationScheme) {
		var keys string
		keys, secret, _ = strings.Cut(secret, ".")
		invite = where + "/#" + keys
	}
	dot := strings.LastIndexByte(secret, '.')
	code, err := base64.RawURLEncoding.DecodeString(secret[dot+1:])
	if dot < 1 || err != nil || len(code) != wire.InviteLen {
		return l, errCorruptResetLink
	}
	if l.Invitation, err = ResolveInvitation(ctx, invite); errors.Is(err, errCorruptInvitation) {
		return ResetLink{}, errCorruptResetLink
	} else if err != nil {
		return ResetLink{}, err
	}
	l.Name = secret[:dot]
	l.Invitation.Code = code
	return l, nil
}

var errCorruptResetLink = errors.New("the reset link is incomplete or corrupt; copy the whole link")
