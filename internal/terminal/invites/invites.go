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

// InviteJSON is an open invite as parley and parleyd print it.
type InviteJSON struct {
	ID        string `json:"id"`
	By        string `json:"by"` // empty if created by an operator
	Uses      uint64 `json:"uses"`
	AdminUses uint64 `json:"admin_uses"` // number of upcoming uses that create an administrator
	ExpiresMs int64  `json:"expires_in_ms"`
	Guest     bool   `json:"guest,omitempty"` // every use creates a guest

	Email    string `json:"email,omitempty"`    // the address to which the invite was emailed
	Delivery string `json:"delivery,omitempty"` // queued, sent or failed
	Account  string `json:"account,omitempty"`  // the imported account that a personal invite claims

	Rooms []string `json:"rooms,omitempty"` // the rooms that its users will join
}

var deliveryNames = map[chat.Delivery]string{
	chat.DeliveryQueued: "queued", chat.DeliverySent: "sent", chat.DeliveryFailed: "failed",
}

// Describe converts an open invite to its printable form.
func Describe(v chat.OpenInvite) InviteJSON {
	return InviteJSON{v.Hash.ID(), v.By, v.Uses, v.Admins, time.Duration(v.LeftNs).Milliseconds(), v.Guests,
		v.Address, deliveryNames[v.Delivery], v.Account, strings.FieldsFunc(v.Rooms, func(r rune) bool { return r == ',' })}
}

func (v InviteJSON) role() string {
	switch {
	case v.Guest:
		return "guest"
	case v.AdminUses == v.Uses:
		return "admin"
	case v.AdminUses > 0:
		return "first: admin"
	}
	return "member"
}

// String formats the invite as one line, with the fixed-width columns that scripts depend on.
func (v InviteJSON) String() string {
	left := (time.Duration(v.ExpiresMs) * time.Millisecond).Round(time.Second)
	if left > 2*day {
		left = left.Round(day)
	}
	line := fmt.Sprintf("%s  uses left %-5d  ends in %-9v  %-12s  by %s",
		v.ID, v.Uses, trust.Lifetime(left), v.role(), cmp.Or(v.By, "an operator"))
	if len(v.Rooms) > 0 {
		line += "  rooms " + strings.Join(v.Rooms, ",")
	}
	return line
}

// Find returns the open invites that name refers to. name is an ID, an email address, or the invite itself as a string
// or link. Several invites can share an ID, because their creators choose the hashes. Find doesn't contact a server, and
// its errors never include a secret code.
func Find(open []chat.OpenInvite, name string) (found []chat.OpenInvite, err error) {
	name = strings.TrimSpace(name)
	if chat.CheckEmail(name) == nil {
		return findByAddress(open, name)
	}
	id, err := inviteID(name)
	if err != nil {
		return nil, err
	}
	for _, v := range open {
		if v.Hash.ID() == id {
			found = append(found, v)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("no active invite with ID %s; it may have expired, been used up or been revoked", id)
	}
	return found, nil
}

// FindEmailed is like Find, but fails if an invite can't be resent.
func FindEmailed(open []chat.OpenInvite, name string) ([]chat.OpenInvite, error) {
	found, err := Find(open, name)
	for _, v := range found {
		if v.Address == "" {
			return nil, fmt.Errorf("invite %s cannot be resent, because it has no email address", v.Hash.ID())
		}
	}
	return found, err
}

func findByAddress(open []chat.OpenInvite, address string) (found []chat.OpenInvite, err error) {
	for _, v := range open {
		if strings.EqualFold(v.Address, address) {
			found = append(found, v)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("no active invite was emailed to %s", address)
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
		return "", errors.New("invalid invite; pass its 8-character ID or the full invite")
	}
	return wire.HashInvite(code).ID(), nil
}
