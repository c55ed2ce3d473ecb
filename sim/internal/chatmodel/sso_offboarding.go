package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models the SSO rules of feature level 9, which keep former employees out and preserve account
// links when the identity provider moves. See docs/internals/rules/sign-in.md.

// isAddressList validates a list of addresses. It detects only the errors that the chat fuzzer produces.
func isAddressList(text string) bool {
	list := strings.Split(text, ",")
	return len(list) <= 10 && !slices.ContainsFunc(list, func(address string) bool {
		name, domain, _ := strings.Cut(address, "@")
		return name == "" || domain == ""
	})
}

// checkAddressNotBanned rejects an identity whose address was barred when a user was offboarded.
func (m *Model) checkAddressNotBanned(c chat.Claims) chat.Result {
	for _, a := range m.accounts {
		refuses := func(claim string) bool { return slices.Contains(a.bannedEmails, lowerASCII(claim)) }
		if a.Exists() && (refuses(c.Address) || refuses(c.Username) || slices.ContainsFunc(c.Aliases, refuses)) {
			m.observer.RecordMark(coverage.AddressRefused)
			return chat.Result{Code: chat.NotAdmitted, Label: "refused-address"}
		}
	}
	return chat.Result{}
}

// announceAdmission runs after an SSO sign-in has linked an account. It warns administrators if the admission is
// suspicious.
func (m *Model) announceAdmission(a *Account, c chat.Claims, invited bool) {
	isNew := a.since == m.stamp.Index
	m.expected.auditPrefix = cmp.Or(m.expected.auditPrefix, "joined with company sign-in")
	leavers := m.sortedNames(func(o *Account) bool {
		return o.Exists() && o.Suspended && !o.IsIntegration() && !m.isLinked(o, Now)
	})
	if n := len(leavers); n > 10 {
		leavers = append(leavers[:10], fmt.Sprint("and ", n-10, " more"))
	}
	hasLeaversName := firstMatch(m.accounts, func(o *Account) bool { return m.mayBeOffboarded(o, c) }) != nil
	base := strings.TrimRight(a.Name, "0123456789")
	numbersDeleted := base != a.Name &&
		firstMatch(m.accountsEverNamed(base), func(o *Account) bool { return !o.Exists() }) != nil
	why := cmp.Or(
		valueIf(!m.passesRules(c) && !a.Guest(),
			"An invite has admitted an identity outside the allowed domains and groups."),
		valueIf(isNew && (hasLeaversName || (!invited && len(leavers) > 0)),
			"It may be somebody who is suspended and not linked: "+strings.Join(leavers, ", ")+"."),
		valueIf(isNew && !invited && len(m.accountsEverNamed(a.Name)) > 1, "A deleted account had that name."),
		valueIf(isNew && !invited && numbersDeleted, "A deleted account had that name, without the number."))
	repeatsWarnings := isNew && a.Admin() && len(m.warnings) > 0
	if why != "" && !repeatsWarnings && firstMatch(m.accounts, (*Account).receivesWarnings) != nil {
		m.observer.RecordMark(coverage.AdmissionAnnounced)
		m.postWarning(fmt.Sprintf("%[1]s has joined with company sign-in. %[2]s "+
			"If %[1]s should not be here: `parley user offboard %[1]s`.", a.Name, why))
	}
}

// removeFromWarningRooms removes non-administrators from the warning room. It runs after a demotion.
func (m *Model) removeFromWarningRooms() {
	for _, v := range m.rooms {
		for _, member := range valueIf(v.key.now() == warningRoom, v.Members) {
			if !member.Account.Admin() {
				m.observer.RecordMark(coverage.DemotedAdminRemoved)
				m.removeMember(member, true)
			}
		}
	}
}

func (m *Model) moveProvider(c chat.MoveProvider) (r chat.Result) {
	if c.From == "" || c.Provider.Issuer == "" || c.From == c.Provider.Issuer {
		return errorResult(chat.BadSetting)
	}
	staysRequired := c.From == m.provider.Issuer && m.Setting("company-sign-in") == "required"
	if r.Code = m.setProvider(c.Provider); r.Code != chat.OK {
		return r
	}
	if staysRequired {
		m.settings.setText(m.stamp.Index, "company-sign-in", "required")
	}
	for _, a := range filter(m.accounts, func(a *Account) bool { return a.Exists() && a.ssoIdentity.now().issuer == c.From }) {
		l := a.ssoIdentity.now()
		if m.linkedTo(l.subject) != nil {
			r.Queued++
			continue
		}
		m.observer.RecordMark(coverage.LinkMoved)
		l.issuer = c.Provider.Issuer
		a.ssoIdentity.set(m.stamp.Index, l)
		m.resetSessionAges(func(o *Account) bool { return o == a })
		r.Seq++
		m.expected.auditPrefix = fmt.Sprint("moved ", r.Seq, " link")
	}
	return r
}
