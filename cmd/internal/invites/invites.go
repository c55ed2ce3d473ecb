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
	By        string `json:"by"` // empty if created by an operator
	Uses      uint64 `json:"uses"`
	AdminUses uint64 `json:"admin_uses"` // number of upcoming uses that create an administrator
	ExpiresMs int64  `json:"expires_in_ms"`
	Guest     bool   `json:"guest,omitempty"` // every use creates a guest
}

// Describe converts an open invite to its printable form.
func Describe(v chat.OpenInvite) Listed {
	return Listed{v.Hash.ID(), v.By, v.Uses, v.Admins, time.Duration(v.LeftNs).Milliseconds(), v.Guests}
}

// String formats the invite as one line, with fixed-width columns.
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

// Find returns the open invites that name refers to. name is an ID, or the invite itself as a string or link. Several
// invites can share an ID, because their creators choose the hashes. Find doesn't contact a server, and its errors
// never include a secret code.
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
	// In both invite strings and links, the code comes last, after a "." or "#".
	code, err := base64.RawURLEncoding.DecodeString(name[strings.LastIndexAny(name, ".#")+1:])
	if err != nil || len(code) != wire.InviteLen {
		return "", errors.New("that is neither an id of 8 hexadecimal digits nor a whole invite with a code")
	}
	return wire.HashInvite(code).ID(), nil
}
