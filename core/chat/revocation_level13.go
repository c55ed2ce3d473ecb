package chat

import (
	"fmt"
	"slices"
	"strings"
)

// This file contains the revocation rules of feature level 13, which Apply needs for that level's entries. They don't
// track which device created a credential, so a revocation covers everything that the account holds.
// revocation_credential_device.go implements the exception for passkeys and email addresses.
//
// These rules have been released, and must not change.

// revokeAtLevel13 applies a revocation. Some commands also call revokeSharedInvites and handOverIntegrations.
func (rv *Revocations) revokeAtLevel13(x execution, r revocation) {
	switch a := r.account; r.event {
	case OnSignOut:
		rv.revokeCreatedCredentials(x, a, r.keep)
	case OnNewPassword:
		rv.revokeCreatedCredentials(x, a, r.keep)
		if a.hash != noPassword { // Unlink keeps passkeys
			rv.revokePasskeysOfOtherDevices(x, a, r.keep)
		}
	case OnReset:
		rv.revokePasskeysOfOtherDevices(x, a, 0)
	case OnRoomLoss:
		rv.pauseWhere(x, PausedByDeparture,
			func(p *integration) bool { return r.room.private && r.room.hasHook(p) && p.isHeldBy(a) })
	case OnDemotion: // the token of an administrator bot would give the role back
		rv.pauseWhere(x, PausedByDeparture, func(p *integration) bool { return p.isHeldBy(a) && p.account.admin })
	case OnGuestRole:
		rv.revokeSharedInvites(a)
		rv.pauseHeldBy(x, a, PausedByDeparture)
	case OnSuspension, OnSSODoubt:
		if r.event == OnSSODoubt || !a.suspended {
			rv.pauseHeldBy(x, a, PausedBySuspension)
		}
	case OnDeparture:
		rv.revokeHeldTokens(x, a)
	}
}

// appliesAtLevel13 reports whether the rules of feature level 13 would also take a step that was planned with
// revocationTable. It is used for previews.
func (r *revocation) appliesAtLevel13(s *State, st revocationStep) bool {
	switch st.kind {
	case PasskeyCredential, AddressCredential:
		isCallers := r.trustedDevice != DeviceID{} && s.revocations.deviceThatProvedCredential(r.account, st.id) == r.trustedDevice
		return !isCallers && (st.kind == AddressCredential || r.event != OnSignOut)
	case BotCredential:
		return r.event != OnDemotion || s.byUID(UID(st.id)).admin
	case InviteCredential:
		return r.event != OnDemotion || st.holder == r.account.uid
	}
	return true
}

// revokeCreatedCredentials pauses or revokes everything that a thief may have created with an account whose password,
// token or devices are being revoked.
func (rv *Revocations) revokeCreatedCredentials(x execution, a *account, keep Keep) {
	s := rv.s
	if keep&KeepCreated == 0 {
		s.schedules.holdAndAnnounce(x, a)
		rv.pauseHeldBy(x, a, PausedByRevocation)
		s.invites.endInvitesOf(a)
		s.auth.endResets(a, false)
	}
	if keep&KeepAddress == 0 {
		s.mail.revokeAddressFromOtherDevice(x, a)
	}
}

// maxNamedIntegrations limits how many bots or webhooks are listed in the notices about a departing user.
const maxNamedIntegrations = 20

// revokeHeldTokens stops the bots and webhooks of a user who was deleted or removed by the identity provider. The bots
// lose their tokens. The webhooks are paused, so that someone can take them over.
func (rv *Revocations) revokeHeldTokens(x execution, a *account) {
	s := rv.s
	var bots []string
	for p := range s.bots.each {
		if p.isHeldBy(a) && !p.isHook() {
			rv.revokeDepartedUsersToken(x, p)
			s.schedules.holdForReview(p.account, x.out)
			bots = append(bots, p.account.name)
		}
	}
	rv.pauseHeldBy(x, a, PausedByDeparture)
	if len(bots) == 0 {
		return
	}
	if more := len(bots) - s.sizes.NamedPrograms; more > 0 {
		bots = append(bots[:s.sizes.NamedPrograms], fmt.Sprintf("and %d more", more))
	}
	admins := slices.DeleteFunc(s.successorOrAdmins(nil), func(admin *account) bool { return admin == a })
	s.schedules.queueNotice(admins,
		fmt.Sprintf("These bots have stopped, because the holder of their tokens has left: %s. "+
			"To start one again, issue a new token with `parley bot token NAME`.", strings.Join(bots, ", ")))
}

// revokeDepartedUsersToken revokes a bot's token because its holder has left, and pauses what was created with it.
func (rv *Revocations) revokeDepartedUsersToken(x execution, bot *integration) {
	rv.revokeToken(x, bot)
	rv.pauseHeldBy(x, bot.account, PausedByDeparture)
}

// pauseHeldBy pauses the bots and webhooks whose tokens an account holds.
func (rv *Revocations) pauseHeldBy(x execution, holder *account, cause PauseReason) {
	rv.pauseWhere(x, cause, func(p *integration) bool { return p.isHeldBy(holder) })
}

func (rv *Revocations) pauseWhere(x execution, cause PauseReason, matches func(*integration) bool) {
	for p := range rv.s.bots.each {
		if matches(p) {
			rv.pauseAtLevel13(x, p, cause)
		}
	}
}

// pauseAtLevel13 pauses a bot or webhook, and everything that was created with a bot's token.
func (rv *Revocations) pauseAtLevel13(x execution, p *integration, cause PauseReason) {
	if rv.s.level >= LevelRevocationTable { // at this level, the caller is a restore or the recovery of a corrupt store
		rv.pauseAfterRestore(x, p, cause)
	} else {
		rv.pauseTree(x, p, p, cause)
	}
}

// pauseTree pauses a bot or webhook and, recursively, those whose tokens it holds. It also descends into a bot that is
// already paused, because someone may have resumed what that bot holds. Bots can hold each other's tokens, but each has
// one holder, so the only possible cycle leads back to root.
func (rv *Revocations) pauseTree(x execution, root, p *integration, cause PauseReason) {
	s := rv.s
	a := p.account
	was := rv.pauseOf(a.uid)
	if was == 0 || (was == PausedBySuspension && cause != was) {
		putRow(s, &rv.pauses, pausedIntegration{a.uid, cause})
	}
	rv.recordIntegrationChange(p, StopPaused, was != 0)
	if !p.isHook() {
		s.closeAll(a, nil, DeviceClosed, x.out)
		s.invites.endInvitesOf(a)
		s.auth.endResets(a, false)
		for held := range s.bots.each {
			if held != root && held.isHeldBy(a) {
				rv.pauseTree(x, root, held, cause)
			}
		}
	}
	if was == 0 {
		rv.announcePause(p, cause)
	}
}

// announcePause queues the notice about a pause. It does not name the holder, whose account may be erased later.
func (rv *Revocations) announcePause(p *integration, cause PauseReason) {
	name := p.account.name
	if !p.isHook() {
		rv.s.schedules.queueNotice(rv.s.successorOrAdmins(nil), fmt.Sprintf("The bot %[1]s is paused, because %[2]s. "+
			"Issue a new token with `parley bot token %[1]s`, or keep the current one with `parley bot resume %[1]s`.",
			name, pauseTexts[cause].reasonAtLevel13))
		return
	}
	rv.s.schedules.queueNotice([]*account{p.account}, fmt.Sprintf("is paused, because %[2]s. "+
		"A room owner can get a new URL with `parley hook take %[1]s --new-url`, or keep the current one with `parley hook resume %[1]s`.",
		rv.hookCLIArguments(p), pauseTexts[cause].reasonAtLevel13))
}

// restorePauseAtLevel13 reapplies a pause that began after the backup that was restored.
func (rv *Revocations) restorePauseAtLevel13(x execution, p *integration, cause PauseReason) {
	if rv.pauseOf(p.account.uid) == 0 {
		rv.announcePause(p, cause)
	}
	putRow(rv.s, &rv.pauses, pausedIntegration{p.account.uid, cause})
	rv.s.closeAll(p.account, nil, DeviceClosed, x.out)
}

// endPause lets a bot or webhook work again.
func (rv *Revocations) endPause(p *integration) {
	if rv.pauseOf(p.account.uid) != 0 {
		removeRow(rv.s, &rv.pauses, rowKey{uint64(p.account.uid)})
		rv.recordIntegrationChange(p, StopResumed, false)
	}
	rv.endSuspensionPauses(p.account)
}

// endSuspensionPauses resumes an account's bots and webhooks that are PausedBySuspension, unless the account is itself
// still suspended or paused.
func (rv *Revocations) endSuspensionPauses(holder *account) {
	if holder.suspended || rv.pauseOf(holder.uid) != 0 || len(rv.pauses) == 0 {
		return
	}
	rv.endSuspensionPausesBelow(holder)
}

// endSuspensionPausesBelow recursively resumes the bots and webhooks of an account that are PausedBySuspension. Like
// pauseTree, it descends through bots that stay paused for another reason. It starts at an account that isn't paused,
// so it can't enter a cycle.
func (rv *Revocations) endSuspensionPausesBelow(holder *account) {
	for p := range rv.s.bots.each {
		if !p.isHeldBy(holder) {
			continue
		}
		if cause := rv.pauseOf(p.account.uid); cause == PausedBySuspension {
			rv.endPause(p)
		} else if cause != 0 && !p.account.suspended {
			rv.endSuspensionPausesBelow(p.account)
		}
	}
}

// pauseOrphanedIntegrations runs when feature level 13 is enabled. It pauses the tokens whose holders lost access under
// the earlier rules.
func (rv *Revocations) pauseOrphanedIntegrations(x execution) {
	s := rv.s
	for p := range s.bots.each {
		holder := s.byUID(p.responsible)
		if holder == nil || !p.isHeldBy(holder) {
			continue
		}
		link, _ := s.sso.storedLink(holder.uid)
		hasLeftRoom := p.isHook() && !s.rooms.byID(p.room).readableBy(holder)
		switch {
		case holder.suspended && p.isHook() && !hasLeftRoom:
			// Its posts were already rejected, so there is nothing to announce.
			putRow(s, &rv.pauses, pausedIntegration{p.account.uid, PausedBySuspension})
		case !holder.isLiving(), s.sso.isKnownRemoved(link), hasLeftRoom:
			rv.pauseAtLevel13(x, p, PausedByDeparture)
		case holder.suspended, link.signedOutByProvider:
			rv.pauseAtLevel13(x, p, PausedBySuspension)
		}
	}
}

// handOverIntegrations revokes, pauses or keeps the bots and webhooks of a departing user. The successor may be nil.
func (c Offboard) handOverIntegrations(s *State, x execution, leaver, successor *account) {
	notices := 0
	for p := range s.bots.each {
		if !p.isHeldBy(leaver) {
			continue
		}
		switch {
		case p.isHook() && c.EndHooks:
			s.bots.revokeHooks(func(other *integration) bool { return other == p })
		case p.isHook() && !c.KeepHooks && s.level >= levelRevocation:
			s.revocations.pauseAtLevel13(x, p, PausedByDeparture)
			if successor != nil && notices < s.sizes.NamedPrograms {
				notices++
				s.schedules.queueNotice([]*account{successor}, s.revocations.handoverNotice(p, successor))
			}
		case !p.isHook() && !c.KeepTokens:
			s.revocations.revokeDepartedUsersToken(x, p)
		case s.revocations.pauseOf(p.account.uid) == PausedBySuspension:
			s.revocations.endPause(p)
		}
		if p.isHook() && successor != nil {
			s.bots.setResponsibleUser(p, successor.uid)
		}
	}
}

// handoverNotice tells a successor how to restart a webhook. It does not name a private room to a non-member.
func (rv *Revocations) handoverNotice(hook *integration, successor *account) string {
	const heading = "You have taken over the webhook %s from a colleague who has left, and its URL is paused. "
	if !rv.s.rooms.byID(hook.room).readableBy(successor) {
		return fmt.Sprintf(heading+"It posts to a private room that you are not in, so only that room's owners can get a new URL.",
			hook.account.name)
	}
	return fmt.Sprintf(heading+"Get a new one with `parley hook take %s --new-url`.", hook.account.name, rv.hookCLIArguments(hook))
}

// revokeSharedInvites revokes the invites that a user who loses access may know.
func (rv *Revocations) revokeSharedInvites(a *account) {
	if rv.s.level == levelRevocation {
		rv.s.invites.revokeKnownTo(a)
	}
}

// announceSharedInvites tells the administrators that shared invites are about to be revoked because the identity
// provider has removed a user.
func (rv *Revocations) announceSharedInvites(x execution, a *account) {
	s := rv.s
	if s.level == levelRevocation && len(s.invites.listShared(a, x.at.Time)) > 0 {
		s.schedules.queueNotice(s.successorOrAdmins(nil), "The invites for several people were revoked, "+
			"because a user who may know them was removed at the identity provider. Create a new one with `parley invite --uses N`.")
	}
}
