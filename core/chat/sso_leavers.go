package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// An account that is not linked has no known identity at the provider, so its departed user could sign up again with
// SSO. From feature level 9 on, Offboard can therefore block email addresses, and administrators are notified of new
// accounts that may belong to a departed user.

const (
	blockedAddressLabel = "refused-address" // a Result.Label for NotAdmitted
	maxRefusedAddresses = 10
)

// blockedAddresses lists the addresses of an offboarded account, which no newly linked identity may have. Resuming the
// account removes the list.
type blockedAddresses struct {
	account UID
	list    string // case-folded and comma-separated
}

// CheckAddresses returns an error if the cluster would reject the list of email addresses that this Offboard blocks
// from SSO (the Refuse field).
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

// allIdentifiers returns the usernames and addresses by which a departed user may be recognised.
func (c Claims) allIdentifiers() []string {
	return append([]string{c.Address, c.Username}, c.Aliases...)
}

// offboardedUserWithAddress returns the offboarded account that has blocked one of the addresses in the claims, or nil.
func (sso *SSO) offboardedUserWithAddress(c Claims) *account {
	for _, address := range c.allIdentifiers() {
		for _, r := range sso.blockedAddresses {
			if slices.Contains(strings.Split(r.list, ","), chars.Fold(address)) {
				return sso.s.byUID(r.account)
			}
		}
	}
	return nil
}

// blockAddresses records the email addresses with which a leaver could otherwise sign up again.
func (sso *SSO) blockAddresses(leaver *account, list string) {
	putRow(sso.s, &sso.blockedAddresses, blockedAddresses{leaver.uid, strings.Clone(list)})
}

// unblockAddresses undoes blockAddresses.
func (sso *SSO) unblockAddresses(a *account) { removeRowsOf(sso.s, &sso.blockedAddresses, a) }

// ResetEvadesRules reports whether an SSO sign-in with this reset code would link an identity that LinkProvider would
// reject. Removing the user's company account would then not revoke access.
func (sso *SSO) ResetEvadesRules(c Claims, code InviteHash, now int64) bool {
	return !sso.provider.MatchesRules(c) && sso.accountOfSubject(c.Subject) == nil &&
		sso.s.auth.findOpenReset(code, now) != nil
}

// announceSignUp records a new account in the audit log, and notifies administrators if the newly linked identity
// needs review.
func (sso *SSO) announceSignUp(x execution, a *account, who signInTarget) {
	if sso.s.level < levelAdmissionReview {
		return
	}
	if who.account == nil {
		x.out.Name = "joined with company sign-in"
	}
	// A log entry writes at most one message, so skip the notification if this entry has already reposted the open
	// warnings for a new administrator.
	if why := sso.reviewReason(a, who, x.evidence.Proof.Claims); why != "" && x.out.Message == nil {
		sso.s.notifyAdmins(x.at, fmt.Sprintf("%[1]s has joined with company sign-in. %[2]s "+
			"If %[1]s should not be here: `parley user offboard %[1]s`.", a.name, why), x.out)
	}
}

// reviewReason returns the reason why administrators should review a user's first SSO sign-in, or "" if there is none.
func (sso *SSO) reviewReason(a *account, who signInTarget, c Claims) string {
	var leavers []string
	for _, other := range sso.s.byKey {
		if other.suspended && !other.program && !sso.isLinked(other) {
			leavers = append(leavers, other.name)
		}
	}
	const most = 10
	if len(leavers) > most {
		leavers = append(leavers[:most], fmt.Sprintf("and %d more", len(leavers)-most))
	}
	switch {
	case !sso.provider.MatchesRules(c) && !a.isGuest():
		return "An invite has admitted an identity outside the allowed domains and groups."
	case who.account != nil:
	case len(leavers) > 0 && (!who.invited || sso.suspendedUserWithSameName(c) != nil):
		return "It may be somebody who is suspended and not linked: " + strings.Join(leavers, ", ") + "."
	case a.recreated != 0 && !who.invited:
		return "A deleted account had that name."
	case sso.s.level >= levelReservedNames && sso.isDeletedNameWithNumber(a.key) && !who.invited:
		return "A deleted account had that name, without the number."
	}
	return ""
}

// isDeletedNameWithNumber reports whether a case-folded name is the name of a deleted account followed by digits.
// pickAccountName chooses such a name when the deleted account's user signs up again.
func (sso *SSO) isDeletedNameWithNumber(key string) bool {
	base := strings.TrimRight(key, "0123456789")
	_, wasDeleted := sso.s.deleted[base]
	return base != key && wasDeleted
}

var blockedAddressTable = &row.Table{
	Name: "refused_address", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(blockedAddresses)),
}

func (r *blockedAddresses) columns(c *columnVisitor) {
	c.number("account", &r.account)
	c.blob("addresses", &r.list)
}

var refusedAddressState = func() *table {
	t := rowSetTable(blockedAddressTable, func(s *State) *rowSet[blockedAddresses] { return &s.sso.blockedAddresses },
		validatingDecoder(func(_ *State, r blockedAddresses) bool {
			return r.list != "" && Offboard{Refuse: r.list}.CheckAddresses() == nil
		}))
	t.salvage = salvagedAt(Level9, t.loadRow)
	return t.onRestore(restoresAccounts)
}()

func (r blockedAddresses) key() rowKey { return rowKey{uint64(r.account)} }

func (r blockedAddresses) row() row.Row { return rowOf(blockedAddressTable, &r) }
