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

// ResetLink lets its holder choose a new password for an account, once. It is a secret, and has two forms:
//
//	https://chat.example.com/reset#NAME.CODE
//	parley://10.0.0.1:2056,10.0.0.2:2056/reset#KEYS.NAME.CODE
type ResetLink struct {
	Invitation Invitation // where the cluster is, and the code
	Name       string
}

// NewReset draws a code, and gives the command that makes it the reset link of an account. The command
// has only the code's hash.
func NewReset(name string, life time.Duration) (code []byte, cmd chat.CreateReset) {
	code, invite := NewInvite(1, life, false)
	return code, chat.CreateReset{Name: name, Hash: invite.Hash, LifeNs: invite.LifeNs}
}

func (l ResetLink) secret() string {
	return l.Name + "." + base64.RawURLEncoding.EncodeToString(l.Invitation.Code)
}

// link is the form for the page at the given URL.
func (l ResetLink) link(page string) string { return page + "/reset#" + l.secret() }

// String is the form that needs no page.
func (l ResetLink) String() string {
	where := Invitation{Servers: l.Invitation.Servers, Keys: l.Invitation.Keys}
	return strings.Replace(where.String(), "/#", "/reset#", 1) + "." + l.secret()
}

// Text is the form to pass on: the link to the page if other machines can open that, else String.
func (l ResetLink) Text(page string) string {
	if strings.HasPrefix(page, "https://") {
		return l.link(page)
	}
	return l.String()
}

// ResolveResetLink reads a reset link in either form, as ResolveInvitation reads an invite. The code is sent nowhere,
// and is in no error.
func ResolveResetLink(ctx context.Context, text string) (l ResetLink, err error) {
	where, secret, _ := strings.Cut(pasted.Token(text), "#")
	where, _, _ = strings.Cut(where, "?") // link scanners add such things
	where, ok := strings.CutSuffix(where, "/reset")
	if !ok {
		return l, fmt.Errorf("this is not a reset link: those look like https://NAME/reset#… or %s…/reset#…",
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
		return l, errDamagedReset
	}
	if l.Invitation, err = ResolveInvitation(ctx, invite); errors.Is(err, errDamagedInvitation) {
		return ResetLink{}, errDamagedReset
	} else if err != nil {
		return ResetLink{}, err
	}
	l.Name = secret[:dot]
	l.Invitation.Code = code
	return l, nil
}

var errDamagedReset = errors.New("the reset link is damaged or cut off: copy all of it")
