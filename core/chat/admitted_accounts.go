package chat

import (
	"cmp"
	"slices"
)

// Whoever creates an invite or a reset link can use it themselves, and an administrator who sets a password knows it. An
// intruder can therefore keep an account of their own, or a colleague's. Most such accounts belong to the people they
// were meant for, so a revocation stops none of them. It lists them, so that an administrator can suspend the others.

// maxListedAccounts limits the accounts that one revocation lists.
const maxListedAccounts = 20

func (a *account) asCredential() credential {
	return credential{kind: AccountCredential, id: uint64(a.uid)}
}

// recordInviteUse records that the creator of an invite may control the account that has used it.
func (rv *Revocations) recordInviteUse(a *account, v *invite) {
	knowers := rv.knowersOf(v.credential())
	if knowers == nil && v.by != 0 {
		knowers = rv.devicesSoFar(rv.s.byUID(v.by))
	}
	rv.setKnowers(a.asCredential(), knowers...)
}

// recordResetUse does the same for the link with this hash, unless the user has requested it by email.
func (rv *Revocations) recordResetUse(a *account, hash InviteHash) {
	if l := lookup(rv.s.auth.resets, a.uid, compareReset); l != nil && l.hash == hash {
		rv.setKnowers(a.asCredential(), rv.knowersOf(l.credential())...)
	}
}

// listAccounts adds a step for the accounts that the distrusted party or its bots have let in. It takes those with the
// newest passwords, and skips suspended ones, so that repeating the revocation after a clean-up shows the next ones.
func (p *planner) listAccounts() {
	if p.rule.verdicts[AccountCredential] != listed || p.keep&KeepCreated != 0 {
		return
	}
	isDistrusted := func(k knower) bool {
		return p.distrusts(k) || slices.ContainsFunc(p.bots, func(bot step) bool { return UID(bot.id) == k.account })
	}
	var list []*account
	for _, v := range p.recordsOf(0, AccountCredential) {
		a := p.s.byUID(UID(v.id))
		isOtherUser := a.isLiving() && !a.suspended && a != p.account
		if isOtherUser && slices.ContainsFunc(v.list(), isDistrusted) {
			list = append(list, a)
		}
	}
	slices.SortStableFunc(list, func(a, b *account) int { return cmp.Compare(b.version, a.version) })
	for _, a := range list[:min(len(list), maxListedAccounts)] {
		p.steps = append(p.steps, step{credential: a.asCredential(), verdict: listed})
	}
}
