package chat

import (
	"fmt"
	"slices"
	"strings"
)

// This file has the revocation rules of feature level 13, which Apply needs for that level's entries. They don't know
// which device created what, so a revocation covers everything that the account holds. credential_device.go has the
// exception for passkeys and email addresses. These rules are released, and must not change.

// revokeAtLevel13 applies a revocation. Some commands also call endSharedInvites and handOverPrograms.
func (s *State) revokeAtLevel13(x execution, r revocation) {
	switch a := r.account; r.event {
	case OnSignOut:
		s.revokeCreated(x, a, r.keep)
	case OnNewPassword:
		s.revokeCreated(x, a, r.keep)
		if a.hash != noPassword { // Unlink keeps passkeys
			s.revokeForeignPasskeys(x, a, r.keep)
		}
	case OnReset:
		s.revokeForeignPasskeys(x, a, 0)
	case OnRoomLoss:
		s.pauseWhere(x, PausedByDeparture, func(p *program) bool { return r.room.private && r.room.hasHook(p) && p.isHeldBy(a) })
	case OnDemotion: // the token of an administrator bot would give the role back
		s.pauseWhere(x, PausedByDeparture, func(p *program) bool { return p.isHeldBy(a) && p.account.admin })
	case OnGuestRole:
		s.endSharedInvites(a)
		s.pauseHeldBy(x, a, PausedByDeparture)
	case OnSuspension, OnSSODoubt:
		if r.event == OnSSODoubt || !a.suspended {
			s.pauseHeldBy(x, a, PausedBySuspension)
		}
	case OnDeparture:
		s.endHeldTokens(x, a)
	}
}

// isTakenAtLevel13 reports whether level 13 takes a step that the table has planned, for a preview.
func (r *revocation) isTakenAtLevel13(s *State, st step) bool {
	switch st.kind {
	case PasskeyCredential, AddressCredential:
		isCallers := r.trusted != DeviceID{} && s.deviceOfCredential(r.account, st.id) == r.trusted
		return !isCallers && (st.kind == AddressCredential || r.event != OnSignOut)
	case BotCredential:
		return r.event != OnDemotion || s.byUID(UID(st.id)).admin
	case InviteCredential:
		return r.event != OnDemotion || st.holder == r.account.uid
	}
	return true
}

// revokeCreated stops what a thief may have created with an account whose password, token or devices are being revoked.
func (s *State) revokeCreated(x execution, a *account, keep Keep) {
	if keep&KeepCreated == 0 {
		s.Schedules().holdAndAnnounce(x, a)
		s.pauseHeldBy(x, a, PausedByRevocation)
		s.invites.endInvitesOf(a)
		s.auth.endResets(a, false)
	}
	if keep&KeepAddress == 0 {
		s.Mail().revokeForeignAddress(x, a)
	}
}

// maxNamedPrograms bounds how many bots or webhooks the notices about one departure name.
const maxNamedPrograms = 20

// endHeldTokens stops the bots and webhooks of a user who was deleted or removed by the identity provider. The bots
// lose their tokens. The webhooks are paused, so that someone can take them over.
func (s *State) endHeldTokens(x execution, a *account) {
	var bots []string
	for _, p := range s.programs.all {
		if p.isHeldBy(a) && !p.isHook() {
			s.revokeLeaversToken(x, p)
			s.Schedules().holdForReview(p.account, x.out)
			bots = append(bots, p.account.name)
		}
	}
	s.pauseHeldBy(x, a, PausedByDeparture)
	if len(bots) == 0 {
		return
	}
	if more := len(bots) - s.sizes.NamedPrograms; more > 0 {
		bots = append(bots[:s.sizes.NamedPrograms], fmt.Sprintf("and %d more", more))
	}
	admins := slices.DeleteFunc(s.successorOrAdmins(nil), func(admin *account) bool { return admin == a })
	s.Schedules().queueNotice(admins, fmt.Sprintf("These bots have stopped, because the holder of their tokens has left: %s. "+
		"To start one again, issue a new token with `parley bot token NAME`.", strings.Join(bots, ", ")))
}

// revokeLeaversToken revokes a bot's token because its holder has left, and pauses what was created with it.
func (s *State) revokeLeaversToken(x execution, bot *program) {
	s.credentials().revokeToken(x, bot)
	s.pauseHeldBy(x, bot.account, PausedByDeparture)
}

// pauseHeldBy pauses the bots and webhooks whose tokens an account holds.
func (s *State) pauseHeldBy(x execution, holder *account, cause PauseReason) {
	s.pauseWhere(x, cause, func(p *program) bool { return p.isHeldBy(holder) })
}

func (s *State) pauseWhere(x execution, cause PauseReason, matches func(*program) bool) {
	for _, p := range s.programs.all {
		if matches(p) {
			s.pause(x, p, cause)
		}
	}
}

// pause stops a bot or webhook, and everything that was created with a bot's token.
func (s *State) pause(x execution, p *program, cause PauseReason) {
	if s.level >= LevelRevocationTable { // a restore or a salvage
		s.credentials().restorePause(x, p, cause)
	} else {
		s.pauseTree(x, p, p, cause)
	}
}

// pauseTree also descends into a bot that is already paused, because someone may have resumed what it holds. Bots can
// hold each other's tokens, but each has one holder, so the only cycle leads back to root.
func (s *State) pauseTree(x execution, root, p *program, cause PauseReason) {
	a := p.account
	was := s.pauseOf(a.uid)
	if was == 0 || (was == PausedBySuspension && cause != was) {
		putRow(s, &s.pauses, pausedProgram{a.uid, cause})
	}
	s.credentials().noteProgram(p, StopPaused, was != 0)
	if !p.isHook() {
		s.closeAll(a, nil, DeviceClosed, x.out)
		s.invites.endInvitesOf(a)
		s.auth.endResets(a, false)
		for _, held := range s.programs.all {
			if held != root && held.isHeldBy(a) {
				s.pauseTree(x, root, held, cause)
			}
		}
	}
	if was == 0 {
		s.announcePause(p, cause)
	}
}

// announcePause queues the notice about a pause. It does not name the holder, whose account may be erased later.
func (s *State) announcePause(p *program, cause PauseReason) {
	name := p.account.name
	if !p.isHook() {
		s.Schedules().queueNotice(s.successorOrAdmins(nil), fmt.Sprintf("The bot %[1]s is paused, because %[2]s. "+
			"Issue a new token with `parley bot token %[1]s`, or keep the current one with `parley bot resume %[1]s`.",
			name, pauseTexts[cause].reasonAtLevel13))
		return
	}
	s.Schedules().queueNotice([]*account{p.account}, fmt.Sprintf("is paused, because %[2]s. "+
		"A room owner can get a new URL with `parley hook take %[1]s --new-url`, or keep the current one with `parley hook resume %[1]s`.",
		s.hookArguments(p), pauseTexts[cause].reasonAtLevel13))
}

// endPause lets a bot or webhook work again.
func (s *State) endPause(p *program) {
	if s.pauseOf(p.account.uid) != 0 {
		removeRow(s, &s.pauses, rowKey{uint64(p.account.uid)})
		s.credentials().noteProgram(p, StopResumed, false)
	}
	s.endSuspensionPauses(p.account)
}

// endSuspensionPauses resumes an account's bots and webhooks that are PausedBySuspension, unless the account is itself
// still suspended or paused.
func (s *State) endSuspensionPauses(holder *account) {
	if holder.suspended || s.pauseOf(holder.uid) != 0 || len(s.pauses) == 0 {
		return
	}
	s.endSuspensionPausesBelow(holder)
}

// endSuspensionPausesBelow descends through bots that stay paused for another reason, as pauseTree does. It starts at an
// account that isn't paused, so it can't enter a cycle.
func (s *State) endSuspensionPausesBelow(holder *account) {
	for _, p := range s.programs.all {
		if !p.isHeldBy(holder) {
			continue
		}
		if cause := s.pauseOf(p.account.uid); cause == PausedBySuspension {
			s.endPause(p)
		} else if cause != 0 && !p.account.suspended {
			s.endSuspensionPausesBelow(p.account)
		}
	}
}

// pauseAbandoned runs when feature level 13 is enabled. It pauses the tokens whose holders lost access under
// the earlier rules.
func (s *State) pauseAbandoned(x execution) {
	for _, p := range s.programs.all {
		holder := s.byUID(p.responsible)
		if holder == nil || !p.isHeldBy(holder) {
			continue
		}
		link, _ := findRow(s.sso.links, rowKey{uint64(holder.uid)})
		hasLeftRoom := p.isHook() && !s.roomByID(p.room).readableBy(holder)
		switch {
		case holder.suspended && p.isHook() && !hasLeftRoom:
			// Its posts were already rejected, so there is nothing to announce.
			putRow(s, &s.pauses, pausedProgram{p.account.uid, PausedBySuspension})
		case !holder.isLiving(), s.sso.isKnownRemoved(link), hasLeftRoom:
			s.pause(x, p, PausedByDeparture)
		case holder.suspended, link.removed:
			s.pause(x, p, PausedBySuspension)
		}
	}
}

// handOverPrograms revokes, pauses or keeps the bots and webhooks of a departing user. The successor may be nil.
func (c Offboard) handOverPrograms(s *State, x execution, leaver, successor *account) {
	notices := 0
	for _, p := range s.programs.all {
		if !p.isHeldBy(leaver) {
			continue
		}
		switch {
		case p.isHook() && c.EndHooks:
			s.endHooks(func(other *program) bool { return other == p })
		case p.isHook() && !c.KeepHooks && s.level >= levelRevocation:
			s.pause(x, p, PausedByDeparture)
			if successor != nil && notices < s.sizes.NamedPrograms {
				notices++
				s.Schedules().queueNotice([]*account{successor}, s.handoverNotice(p, successor))
			}
		case !p.isHook() && !c.KeepTokens:
			s.revokeLeaversToken(x, p)
		case s.pauseOf(p.account.uid) == PausedBySuspension:
			s.endPause(p)
		}
		if p.isHook() && successor != nil {
			s.setResponsibleUser(p, successor.uid)
		}
	}
}

// handoverNotice tells a successor how to restart a webhook. It does not name a private room to a non-member.
func (s *State) handoverNotice(hook *program, successor *account) string {
	const heading = "You have taken over the webhook %s from a colleague who has left, and its URL is paused. "
	if !s.roomByID(hook.room).readableBy(successor) {
		return fmt.Sprintf(heading+"It posts to a private room that you are not in, so only that room's owners can get a new URL.",
			hook.account.name)
	}
	return fmt.Sprintf(heading+"Get a new one with `parley hook take %s --new-url`.", hook.account.name, s.hookArguments(hook))
}

// endSharedInvites revokes the invites that a user who loses access may know.
func (s *State) endSharedInvites(a *account) {
	for i := len(s.invites.all) - 1; i >= 0 && s.level == levelRevocation; i-- {
		if s.invites.mayKnow(a, &s.invites.all[i]) {
			s.invites.revoke(i)
		}
	}
}

// announceSharedInvites tells the administrators that shared invites are about to be revoked, for a departure that none
// of them has caused.
func (s *State) announceSharedInvites(x execution, a *account) {
	if s.level == levelRevocation && len(s.invites.listShared(a, x.at.Time)) > 0 {
		s.Schedules().queueNotice(s.successorOrAdmins(nil), "The invites for several people were revoked, "+
			"because a user who may know them was removed at the identity provider. Create a new one with `parley invite --uses N`.")
	}
}
