package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
)

// This file contains the restore rules for accounts and their credentials. In each rule, a is the account as it would
// be restored, and b is the same account in the newer state.

func (c *historyComparison) compareAccount(a, b *account) {
	resume := undoRemedy("parleyd user resume %s", a.name)
	suspend := RestrictRestore{Op: restrictSuspension, Account: a.uid}
	if !b.isLiving() {
		if !a.suspended {
			c.recordChange(PostBackupChange{Kind: PostBackupDeparture, Name: a.name,
				Text: a.name + ": suspended, because the account was deleted", Remedies: []Remedy{resume}}, suspend)
		}
		return
	}
	before, _ := findRow(c.restored.sso.blockedAddresses, rowKey{uint64(a.uid)})
	after, _ := findRow(c.newer.sso.blockedAddresses, rowKey{uint64(a.uid)})
	blocked := strings.FieldsFunc(before.list, func(r rune) bool { return r == ',' })
	for address := range strings.SplitSeq(after.list, ",") {
		if address != "" && !slices.Contains(blocked, address) {
			blocked = append(blocked, address)
			suspend.Text = strings.Join(blocked[max(len(blocked)-maxRefusedAddresses, 0):], ",")
		}
	}
	if (b.suspended && !a.suspended) || suspend.Text != "" {
		c.recordChange(revokedAccess(a.name+": suspended", resume), suspend)
	}
	undoRole := undoRemedy("parleyd user role %s %s", a.name, roleName(a.admin, false))
	if b.isGuest() && !a.isGuest() {
		c.recordChange(revokedAccess(a.name+": a guest", undoRole), RestrictRestore{Op: restrictToGuest, Account: a.uid})
	} else if a.admin && !b.admin {
		c.recordChange(revokedAccess(a.name+": not an administrator", undoRole), RestrictRestore{Op: restrictToMember, Account: a.uid})
	}
}

func (c *historyComparison) compareDevices(a, b *account) {
	var signOuts, stale []Command
	for _, d := range a.devices {
		after := c.newer.devices[d.id]
		isGone := after == nil || (c.newer.fenced(after) && !c.restored.fenced(d))
		if c.hasDiverged {
			isGone = slices.ContainsFunc(c.newer.ended, func(e endedDevice) bool { return e.id == d.id })
		}
		in, _ := c.restored.auth.signInOf(d)
		if isGone {
			signOuts = append(signOuts, AmendRestore{Op: amendDevice, Device: d.id})
		} else if c.backup.Time < in.recentAuthUntil && after != nil && (!c.isRecentlyAuthenticated(after) || c.losesMandatorySSO(a, b)) {
			stale = append(stale, RestrictRestore{Op: restrictRecentAuth, Account: a.uid, Text: string(d.id[:])})
		}
	}
	c.recordChange(revokedAccess(a.name+": signed out on "+formatCount(int64(len(signOuts)), "device"),
		remedy("To sign in again", "parley login %s", b.name)), signOuts...)
	c.recordChange(PostBackupChange{Kind: PostBackupUnlisted}, stale...)
}

// isRecentlyAuthenticated reports whether a device in the newer state has authenticated recently.
func (c *historyComparison) isRecentlyAuthenticated(d *device) bool {
	in, _ := c.newer.auth.signInOf(d)
	return c.newerTime < in.recentAuthUntil && c.newer.auth.checkMethod(d.owner, in.method) == OK
}

func (c *historyComparison) compareFactors(a, b *account) {
	before := a.factors()
	after := b.factors()
	var revoked, used []Command
	compare := func(was, is factorMetadata) {
		switch {
		case was.id == 0 || was.id > c.lastCommonIndex:
		case is.id != was.id:
			revoked = append(revoked, AmendRestore{Op: amendFactor, Account: a.uid, Number: was.id})
		case is.counter > was.counter:
			used = append(used, RestrictRestore{Op: restrictCounter, Account: a.uid, ID: was.id, Value: is.counter})
		}
	}
	compare(before.app.factorMetadata, after.app.factorMetadata)
	for _, k := range before.passkeys {
		if is := after.passkey(k.id); is != nil && !c.losesMandatorySSO(a, b) {
			compare(k.factorMetadata, is.factorMetadata)
		} else {
			compare(k.factorMetadata, factorMetadata{})
		}
	}
	unused := commonRecoveryCodes(before.recoveryHashes, after.recoveryHashes)
	if unused != before.recoveryHashes && !c.hasDiverged {
		revoked = append(revoked, AmendRestore{Op: amendRecoveryCodes, Account: a.uid, Body: unused})
	}
	c.recordChange(revokedAccess(a.name+": 2FA methods and recovery codes that were removed or used don't work",
		remedy("If none is left", "parleyd user reset-factors %s", a.name)), revoked...)
	c.recordChange(PostBackupChange{Kind: PostBackupUnlisted}, used...)
}

// hasNewCredential reports whether an account's password, token or SSO link was replaced.
func (c *historyComparison) hasNewCredential(a, b *account) bool {
	return b.version > c.lastCommonIndex && b.hash != c.backup.State.byUID(a.uid).hash
}

// losesMandatorySSO reports whether an account must use SSO in the backup or the newer state, but the restored cluster
// would not enforce that.
func (c *historyComparison) losesMandatorySSO(a, b *account) bool {
	was := c.backup.State
	return (c.newer.auth.mustLink(b) || was.auth.mustLink(was.byUID(a.uid))) && !c.restored.auth.mustLink(a) &&
		!c.restored.sso.isLinked(a)
}

// whyPasswordIsTooWeak returns the reason why a password alone must not give access to a restored account, or "" if
// there is none. The reason also rules out anything that can replace the password, such as an emailed reset link.
func (c *historyComparison) whyPasswordIsTooWeak(a, b *account) string {
	f := b.factors()
	isNew := f.app.id > c.lastCommonIndex || slices.ContainsFunc(f.passkeys, func(k *storedPasskey) bool { return k.id > c.lastCommonIndex })
	usesSSO := c.newer.sso.isLinked(b) || c.backup.State.sso.isLinked(c.backup.State.byUID(a.uid))
	switch {
	case b.hasFactors() && !a.hasFactors() && (isNew || !c.hasDiverged):
		return "2FA was added"
	case c.losesMandatorySSO(a, b):
		return "the account must use SSO"
	case usesSSO, b.hash == noPassword && c.hasNewCredential(a, b):
		return "the password was removed or replaced by SSO"
	}
	return ""
}

func (c *historyComparison) comparePassword(a, b *account) {
	reset := remedy("For a reset link", "parleyd user reset %s", a.name)
	remove := RestrictRestore{Op: restrictPassword, Account: a.uid}
	before, isLinked := c.restored.sso.storedLink(a.uid)
	after, _ := c.newer.sso.storedLink(a.uid)
	isReplaced := b.version > c.lastCommonIndex && (after.subject != before.subject || after.issuer != before.issuer)
	switch why := c.whyPasswordIsTooWeak(a, b); {
	case isLinked && isReplaced:
		c.recordChange(revokedAccess(a.name+": unlinked from SSO", reset), remove)
	case isLinked && after.subject == before.subject && !c.hasDiverged:
		c.compareSSOLink(before, after)
	case !a.hasPassword():
	case why != "":
		c.recordChange(revokedAccess(a.name+": "+why+", so the password doesn't work", reset), remove)
	case a.hash != revokedPassword && c.hasNewCredential(a, b):
		c.recordChange(revokedAccess(a.name+": the password was changed, so neither the old nor the new one works", reset),
			AmendRestore{Op: amendPassword, Account: a.uid})
	}
}

// compareSSOLink carries over the restrictions that the identity provider has placed on a user since the backup. The
// user's next SSO sign-in updates them.
func (c *historyComparison) compareSSOLink(before, after providerLink) {
	var commands []Command
	if after.matchedRule && !before.matchedRule {
		commands = append(commands, RestrictRestore{Op: restrictToRules, Account: before.account})
	}
	if after.signedOutByProvider && !before.signedOutByProvider {
		commands = append(commands,
			RestrictRestore{Op: restrictRejected, Account: before.account, Value: bit(c.newer.sso.isKnownRemoved(after))})
	}
	c.recordChange(PostBackupChange{Kind: PostBackupUnlisted}, commands...)
}

func (c *historyComparison) compareAddresses(a, b *account) {
	before := c.restored.mail.Email(a.uid)
	after := c.newer.mail.Email(a.uid)
	mayBeNewer := c.hasDiverged && !c.hasNewCredential(a, b)
	switch {
	case before.Address == "" || mayBeNewer:
	case before.Address != after.Address && !before.FromSSO:
		c.recordChange(revokedAccess(a.name+": the email address is removed",
			remedy("The user can add it again with", "parley email set %s", before.Address)),
			RestrictRestore{Op: restrictAddress, Account: a.uid})
	case after.Off && !before.Off:
		c.recordChange(revokedAccess(a.name+": gets no emails about missed messages",
			remedy("The user can undo that with", "parley email notifications on")), StopMail{a.uid, before.Version})
	}
	claim, isClaimable := findRow(c.restored.sso.claimAddresses, rowKey{uint64(a.uid)})
	kept, _ := findRow(c.newer.sso.claimAddresses, rowKey{uint64(a.uid)})
	link, _ := c.newer.sso.storedLink(a.uid)
	hasClaimed := after.FromSSO && chars.Fold(after.Address) == claim.address &&
		link.issuer == c.restored.sso.provider.Issuer
	isKept := (kept == claim || hasClaimed) && !b.hasFactors()
	if isClaimable && !isKept && !mayBeNewer {
		c.recordChange(revokedAccess(a.name+": the imported account can't be claimed by its address",
			remedy("For a personal invite", "parleyd user reset %s", a.name)), SetClaimAddress{Account: a.uid})
	}
}

// compareSignInLinks revokes the sign-in and reset links that are no longer valid in the newer state. That includes
// expired links, because cluster time does not advance between the backup and the restore.
func (c *historyComparison) compareSignInLinks(a, b *account) {
	kept := c.newer.signInLinks(b, c.newerTime)
	isTooWeak := c.whyPasswordIsTooWeak(a, b) != "" && !c.restored.sso.isLinked(a)
	var commands []Command
	for _, hash := range c.restored.signInLinks(a, c.backup.Time) {
		if isTooWeak || (!c.hasDiverged && !slices.Contains(kept, hash)) {
			commands = append(commands, RestrictRestore{Op: restrictLink, Account: a.uid, Text: string(hash[:])})
		}
	}
	c.recordChange(revokedAccess(a.name+": "+formatCount(int64(len(commands)), "sign-in or reset link")+" revoked",
		remedy("For a new one", "parleyd user reset %s", a.name)), commands...)
}

// signInLinks lists the hashes of the single-use links and codes that give access to an account at a cluster time.
func (s *State) signInLinks(a *account, now int64) (hashes []InviteHash) {
	add := func(hash InviteHash, expires int64) {
		if now < expires {
			hashes = append(hashes, hash)
		}
	}
	if l := s.auth.resetOf(a.uid); l != nil {
		add(l.hash, l.expires)
	}
	for _, g := range rowsOf(s.auth.grants, a) {
		add(g.hash, g.expires)
	}
	if e := a.email(); e != nil {
		add(e.confirmLink.hash, e.confirmLink.expires)
		add(e.resetLink.hash, e.resetLink.expires)
	}
	return hashes
}

func (c *historyComparison) compareInvites() {
	if c.hasDiverged {
		return
	}
	another := remedy("For a new one", "parleyd invite")
	for _, v := range c.restored.invites.all {
		after := c.newer.invites.byHash(v.hash)
		if after == nil || after.expires <= c.newerTime {
			c.recordChange(revokedAccess("the invite "+v.hash.ID()+" is revoked", another), RevokeInvite{v.hash})
			continue
		}
		hash := string(v.hash[:])
		admins := c.newer.invites.adminUses(after, c.newer.Level())
		if after.uses < v.uses || admins < c.restored.invites.adminUses(&v, c.restored.Level()) {
			c.recordChange(revokedAccess(fmt.Sprintf("the invite %s has %s left, %d for administrators",
				v.hash.ID(), formatCount(int64(after.uses), "use"), admins), another),
				RestrictRestore{Op: restrictInviteUses, ID: after.uses, Value: admins, Text: hash})
		}
		for _, id := range difference(c.restored.invites.roomIDs(&v), c.newer.invites.roomIDs(after)) {
			c.recordChange(revokedAccess("the invite "+v.hash.ID()+" doesn't lead to "+c.restored.RoomName(ConversationID(id)), another),
				RestrictRestore{Op: restrictInviteRoom, ID: id, Text: hash})
		}
	}
}

func (c *historyComparison) compareBlocks(a, b *account) {
	var commands []Command
	for _, blocked := range b.extras().blocked {
		if other := c.restored.byUID(blocked.uid); other.isLiving() && c.newerVersionOf(other) != nil && !a.blocks(other) {
			commands = append(commands, RestrictRestore{Op: restrictSender, Account: a.uid, ID: uint64(other.uid)})
		}
	}
	c.recordChange(revokedAccess(a.name+": blocks "+formatCount(int64(len(commands)), "more account"),
		remedy("The user can undo that with", "parley unblock NAME")), commands...)
}

func (c *historyComparison) compareSchedules(a, _ *account) {
	var commands []Command
	for _, it := range c.restored.schedules.scheduleOf(a.uid).due {
		if !it.sendsMessage() || it.version > c.lastCommonIndex {
			continue
		}
		after := c.newer.schedules.find(a.uid, it.ID)
		if after == nil || after.version != it.version || after.Due == 0 {
			commands = append(commands, RestrictRestore{Op: restrictSchedule, Account: a.uid, ID: uint64(it.ID),
				Value: bit(after != nil && after.isInReview())})
		}
	}
	c.recordChange(revokedAccess(a.name+": "+formatCount(int64(len(commands)), "scheduled message")+" held",
		remedy("The account can review them with", "parley later")), commands...)
}
