package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
)

// This file checks the lookups with which a server advises users and operators about signing in.

func (r directReadCheck) compareCredentials() {
	s := r.state
	hasPasskey := func(a *Account) bool { return a.Exists() && len(a.Factors().Passkeys) > 0 }
	r.expect("HasPasskeys", nil, s.Auth().HasPasskeys(), slices.ContainsFunc(r.accounts, hasPasskey))
	r.expect("UsersDependentOnSSO", nil, s.Auth().UsersDependentOnSSO(), r.sortedNames(func(a *Account) bool {
		needsSSO := a.Exists() && a.noPassword.now() && !hasPasskey(a)
		return needsSSO && !a.Suspended && !a.ssoIdentity.now().removed
	}))
	host := "elsewhere.example"
	if a := firstMatch(r.accounts, hasPasskey); a != nil {
		host = oneOf(r, host, a.Factors().Passkeys[0].Passkey.Host)
	}
	stranded, _ := s.Auth().UsersWithUnusablePasskeys([]string{host})
	r.expect("UsersWithUnusablePasskeys", host, stranded, r.sortedNames(func(a *Account) bool {
		works := slices.ContainsFunc(a.Factors().Passkeys, func(f Factor) bool { return f.Passkey.Host == host })
		return hasPasskey(a) && !works && !a.Suspended
	}))
	hasAdministrator := slices.ContainsFunc(r.accounts, func(a *Account) bool {
		isRemoved := r.isLinked(a, Now) && a.ssoIdentity.now().removed
		return a.receivesWarnings() && !a.IsIntegration() && !r.Unclaimed(a, Now) && !isRemoved
	})
	r.expect("LacksAdministrator", nil, s.Admin().LacksAdministrator(), r.someAccount() != nil && !hasAdministrator)
	code := chat.ApprovalCodeOf(chat.Token(HashOf(uint64(r.upTo(1000)))))
	typed := strings.NewReplacer("O", "0", "I", "1", "B", "8", "-", " ").Replace(code.String())
	parsed, _ := chat.ParseApprovalCode(typed)
	_, acceptsPart := chat.ParseApprovalCode(typed[1:])
	r.expect("ParseApprovalCode", typed, []any{parsed, acceptsPart}, []any{code, false})
	for _, a := range filter(r.accounts, func(a *Account) bool { return a.Exists() && a.Email(Now).Address != "" }) {
		want := valueIf(r.mayResetByEmail(a), []chat.RequestReset{{Account: a.UID, Address: a.Email(Now).Address}})
		r.expect("ResetRequests", a.Name, s.Mail().ResetRequests(strings.ToUpper(a.Name)), want) //arch:allow unicode table: names are ASCII
	}
}

// compareLinks checks which invites, reset links and rescue links are said to work, also under the wrong kind.
func (r directReadCheck) compareLinks() {
	now := r.stamp.Time
	expectOpen := func(l chat.Link, want bool) {
		r.expect("Link.IsOpen", l, l.IsOpen(r.state, now), want)
		r.expect("Link.IsOpen", l, l.IsOpen(r.state, 1<<63-1), false) // it expires even if no further entry is applied
	}
	for _, v := range r.invites {
		isOpen := slices.ContainsFunc(r.invites, func(o *invite) bool { return o.hash == v.hash && o.isValidAt(Now, now) })
		expectOpen(chat.Link{Kind: chat.InviteLink, Hash: v.hash}, isOpen)
		expectOpen(chat.Link{Hash: v.hash}, false)
	}
	for _, a := range filter(r.accounts, (*Account).Exists) {
		_, emailed := a.EmailedCodes()
		for _, hash := range []chat.InviteHash{a.resetLink.now().hash, emailed, a.Grant(chat.ByRescue)} {
			expectOpen(chat.Link{Kind: chat.ResetLink, Name: a.Name, Hash: hash}, r.hasReset(a, hash))
			expectOpen(chat.Link{Kind: chat.RescueLink, Name: a.Name, Hash: hash},
				r.accountWithGrant(a.Name, chat.ByRescue, hash) != nil)
		}
	}
}

// compareAddressOwners checks which account each confirmed or pending email address signs in to.
func (r directReadCheck) compareAddressOwners() {
	for _, a := range filter(r.accounts, (*Account).Exists) {
		address := cmp.Or(a.Email(Now).Address, a.Email(Now).Pending)
		r.expect("OwnerOf", address, r.state.Mail().OwnerOf(address), r.ownerOfAddress(address))
	}
}

// compareSignInPreview checks the predictions for an SSO sign-in whose claims resemble an account.
func (r directReadCheck) compareSignInPreview() {
	p := r.Provider()
	for _, a := range valueIf(p.Issuer != "", filter(r.accounts, (*Account).Exists)) {
		c := chat.Claims{Subject: cmp.Or(r.Subject(a), "a new subject"), Username: oneOf(r, a.Name, ""),
			Address: oneOf(r, append([]string{a.claimAddress}, a.bannedEmails...)...)}
		if r.upTo(4) > 0 {
			c.Groups = p.Groups
			c.Domain = cmp.Or(p.Domains...)
		}
		want := r.previewOf(c)
		got := r.state.SSO().PreviewSignIn(c)
		if got.New || got.Code == chat.NotAdmitted { // the name is a proposal, or only explains the rejection
			got.Account = ""
		}
		r.expect("PreviewSignIn", c, got, want)
		r.compareNameToConfirm(c, oneOf(r, "", a.Name, "unused.name"), want.New)
		r.compareNeedsAddress(c.Subject, oneOf(r, "", a.claimAddress, "other@example.org"), r.upTo(2) == 0)
	}
}

func (r directReadCheck) previewOf(c chat.Claims) chat.SignInPreview {
	a := r.linkedTo(c.Subject)
	isLinked := a != nil
	var result chat.Result
	if !isLinked {
		a, _, result = r.findAccountToLink(c, chat.InviteHash{})
	} else if r.validateIdentity(a, c) != chat.OK {
		result = r.notAdmittedResult(c)
	}
	switch {
	case result.Code != chat.OK:
		return chat.SignInPreview{Code: result.Code, Why: result.Label}
	case a == nil:
		return chat.SignInPreview{New: true}
	}
	return chat.SignInPreview{Code: valueIf(a.Suspended, chat.Suspended), Account: a.Name, Linked: isLinked}
}

// compareNameToConfirm checks that a new user must confirm any name but the one that they asked for, and that the
// proposed name is free.
func (r directReadCheck) compareNameToConfirm(c chat.Claims, wantedName string, isNew bool) {
	proof := &chat.Proof{Way: chat.ByProvider, Version: r.state.SSO().Provider().Version, Claims: c}
	proposal, needed := r.state.SSO().NameToConfirm(chat.SignIn{Name: wantedName}, chat.Evidence{Proof: proof},
		r.stamp.Time)
	r.expect("NameToConfirm", []any{wantedName, c}, []bool{needed, r.isTaken(proposal)},
		[]bool{isNew && (wantedName == "" || r.isTaken(wantedName)), false})
}

func (r directReadCheck) compareNeedsAddress(subject, unverified string, invited bool) {
	living := filter(r.accounts, (*Account).Exists)
	mayBeBarred := unverified == "" && slices.ContainsFunc(living, func(a *Account) bool { return len(a.bannedEmails) > 0 })
	mayClaim := slices.ContainsFunc(living, func(a *Account) bool {
		isUnique := count(living, func(b *Account) bool { return b.claimAddress == a.claimAddress }) == 1
		return a.claimAddress != "" && isUnique && cmp.Or(unverified, a.claimAddress) == a.claimAddress
	})
	r.expect("NeedsAddress", []any{subject, unverified, invited},
		r.state.SSO().NeedsAddress(chat.Claims{Subject: subject}, unverified, invited),
		r.linkedTo(subject) == nil && (mayBeBarred || (mayClaim && !invited)))
}
