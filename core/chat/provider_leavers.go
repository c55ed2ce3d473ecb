package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// Without a link, nothing says who a leaver is at the provider. So from level Continuity on, an Offboard can name
// addresses to refuse, and administrators hear of the new accounts that may be a leaver's.

const (
	refusedAddress      = "refused-address" // a Label of NotAdmitted
	maxRefusedAddresses = 10
)

// refusedAddresses are those with which no identity is linked. They end when the account is resumed.
type refusedAddresses struct {
	account UID
	list    string // folded, with commas between them
}

// CheckAddresses says why a cluster would refuse the list in Refuse, if it would.
func (c Offboard) CheckAddresses() error {
	if c.Refuse == "" {
		return nil
	}
	if strings.Count(c.Refuse, ",") >= maxRefusedAddresses {
		return fmt.Errorf("there are more than %d addresses", maxRefusedAddresses)
	}
	for address := range strings.SplitSeq(c.Refuse, ",") {
		if !validClaimAddress(address) || strings.ContainsAny(address, " <>:;*") {
			return fmt.Errorf("%.60q is not an address such as lea@example.com", address)
		}
	}
	return nil
}

// knownAs lists the usernames and addresses by which a leaver may be recognized.
func (c Claims) knownAs() []string { return append([]string{c.Address, c.Username}, c.Aliases...) }

// leaverWithAddress finds the account for which one of the person's addresses is refused, or nil.
func (s *State) leaverWithAddress(c Claims) *account {
	for _, address := range c.knownAs() {
		for _, r := range s.refused {
			if slices.Contains(strings.Split(r.list, ","), fold(address)) {
				return s.byUID(r.account)
			}
		}
	}
	return nil
}

// FitAliases gives claims as the level in force can store them. Below level Continuity the aliases go. One that has a
// suspended person's name becomes the username, by which Apply refuses it. code is that of an invite, or zero.
func (s *State) FitAliases(c Claims, code InviteHash) Claims {
	if s.level >= Continuity {
		return c
	}
	for _, alias := range c.Aliases {
		if code == (InviteHash{}) && s.suspendedNamesake(Claims{Username: alias}) != nil {
			c.Username = alias
		}
	}
	c.Aliases = nil
	return c
}

// ResetEvadesRules says that a company sign-in with this code would link an identity that LinkProvider refuses.
// Removing the person's company account would then end nothing.
func (s *State) ResetEvadesRules(c Claims, code InviteHash, now int64) bool {
	opens := func(l *resetLink) bool { return l.hash == code && now < l.expires }
	return !s.provider.Passes(c) && s.linkedTo(c.Subject) == nil && slices.ContainsFunc(s.resets, opens)
}

// announceAdmission records a new account, and tells administrators if the identity just linked needs their look.
func (s *State) announceAdmission(x execution, a *account, who admission) {
	if s.level < Continuity {
		return
	}
	if who.account == nil {
		x.out.Name = "joined with company sign-in"
	}
	// An entry writes one message, and a new administrator may have got the open warnings.
	if why := s.concernAbout(a, who, x.evidence.Proof.Claims); why != "" && x.out.Message == nil {
		s.tellAdministrators(x.at, fmt.Sprintf("%[1]s has joined with company sign-in. %[2]s "+
			"If %[1]s should not be here: `parley user offboard %[1]s`.", a.name, why), x.out)
	}
}

// concernAbout is empty for an admission of which administrators need not hear.
func (s *State) concernAbout(a *account, who admission, c Claims) string {
	var leavers []string
	for _, other := range s.byKey {
		if other.suspended && !other.program && !s.isLinked(other) {
			leavers = append(leavers, other.name)
		}
	}
	const most = 10
	if len(leavers) > most {
		leavers = append(leavers[:most], fmt.Sprintf("and %d more", len(leavers)-most))
	}
	switch {
	case !s.provider.Passes(c) && !a.isGuest():
		return "An invite has admitted an identity outside the allowed domains and groups."
	case who.account != nil:
	case len(leavers) > 0 && (!who.invited || s.suspendedNamesake(c) != nil):
		return "It may be somebody who is suspended and not linked: " + strings.Join(leavers, ", ") + "."
	case a.recreated != 0 && !who.invited:
		return "A deleted account had that name."
	}
	return ""
}

var refusedAddressTable = &row.Table{
	Name: "refused_address", Key: 1, Hot: true, Later: true,
	Columns: append(numberColumns("account"), blobColumns("addresses")...),
}

var refusedAddressState = func() *table {
	t := rowSetTable(refusedAddressTable, func(s *State) *rowSet[refusedAddresses] { return &s.refused },
		func(_ *State, v []row.Value) (refusedAddresses, bool) {
			r := refusedAddresses{UID(v[0].Int), strings.Clone(v[1].Str)}
			return r, r.list != "" && Offboard{Refuse: r.list}.CheckAddresses() == nil
		})
	t.salvage = salvagedAt(Continuity, t.loadRow)
	return t
}()

func (r refusedAddresses) key() rowKey { return rowKey{uint64(r.account)} }

func (r refusedAddresses) row() row.Row {
	return withTexts(numberRow(refusedAddressTable, uint64(r.account)), r.list)
}
