// Package invites lists open invites and looks them up by ID, invite string or link, for parley and parleyd.
package invites

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

const day = 24 * time.Hour

// Listed is an open invite as parley and parleyd print it.
type Listed struct {
	ID        string `json:"id"`
	By        string `json:"by"` // empty: an operator
	Uses      uint64 `json:"uses"`
	AdminUses uint64 `json:"admin_uses"` // so many of the next uses make an administrator
	ExpiresMs int64  `json:"expires_in_ms"`
	Guest     bool   `json:"guest,omitempty"` // all uses make a guest
}

// Describe describes an open invite.
func Describe(v chat.OpenInvite) Listed {
	return Listed{v.Hash.ID(), v.By, v.Uses, v.Admins, time.Duration(v.LeftNs).Milliseconds(), v.Guests}
}

// String is a line for people. Its columns line up with those of other invites.
func (v Listed) String() string {
	role := "member"
	switch {
	case v.Guest:
		role = "guest"
	case v.AdminUses == v.Uses:
		role = "admin"
	case v.AdminUses > 0:
		role = "first: admin"
	}
	left := (time.Duration(v.ExpiresMs) * time.Millisecond).Round(time.Second)
	if left > 2*day {
		left = left.Round(day)
	}
	return fmt.Sprintf("%s  uses left %-5d  ends in %-9v  %-12s  by %s",
		v.ID, v.Uses, trust.Lifetime(left), role, cmp.Or(v.By, "an operator"))
}

// Find gives the open invites that a person means by a name: an id, or the invite itself as a string or a link.
// Creators choose the hashes, so several invites may have one id. It asks no server, and its error never repeats a
// secret code.
func Find(open []chat.OpenInvite, name string) (found []chat.OpenInvite, err error) {
	id, err := inviteID(strings.TrimSpace(name))
	if err != nil {
		return nil, err
	}
	for _, v := range open {
		if v.Hash.ID() == id {
			found = append(found, v)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("no open invite has the id %s: it has expired, is used up or was revoked", id)
	}
	return found, nil
}

func inviteID(name string) (string, error) {
	if _, err := hex.DecodeString(name); err == nil && len(name) == len(chat.InviteHash{}.ID()) {
		return strings.ToLower(name), nil
	}
	name, _ = trust.FindToken(name)
	// In a string and in a link the code comes last, behind a . or a #.
	code, err := base64.RawURLEncoding.DecodeString(name[strings.LastIndexAny(name, ".#")+1:])
	if err != nil || len(code) != wire.InviteLen {
		return "", errors.New("that is neither an id of 8 hexadecimal digits nor a whole invite with a code")
	}
	return wire.HashInvite(code).ID(), nil
}
