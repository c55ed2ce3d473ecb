package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
)

// Nothing that a team relies on stops silently. From feature level 14 on, each stop is announced to the people who can
// undo it. Notices are read in every client, so they name no commands. They don't name the person whose access has
// ended either, because that account may be erased later.

// PausedRefusal is the BotRefusal.Error of a call that was rejected because its bot or webhook is paused.
const PausedRefusal = "paused"

func (rv *Revocations) announce(x execution, stops []Stop) {
	s := rv.s
	admins := s.successorOrAdmins(nil)
	var passkeys []string
	var passkeyOwner *account
	for _, stop := range stops {
		var to []*account
		switch {
		case stop.Again:
		case stop.Kind == BotCredential:
			to = admins
		case stop.Kind == HookCredential && stop.State != StopContinues:
			to = rv.stewardsOf(s.bots.find(UID(stop.ID)))
		case stop.Kind == InviteCredential:
			to = rv.replacersOf(x, stop, admins)
		case stop.Kind == PasskeyCredential:
			passkeys = append(passkeys, chars.Quote(stop.Name))
			passkeyOwner = s.byUID(stop.Account)
		}
		if stop.State == StopResumed {
			to = slices.DeleteFunc(slices.Clone(to), func(a *account) bool { return a.uid == x.by() })
		}
		if len(to) > 0 {
			s.schedules.queueNotice(to, stop.notice())
		}
	}
	if passkeyOwner != nil {
		s.schedules.queueNotice([]*account{passkeyOwner}, passkeyNotice(passkeyOwner, passkeys))
	}
}

// stewardsOf returns who is told about a webhook: its room's owners and its holder, or else the administrators. Nobody
// is told if the room is archived.
func (rv *Revocations) stewardsOf(hook *program) []*account {
	s := rv.s
	r := s.rooms.byID(hook.room)
	if r.archived {
		return nil
	}
	list := s.managersOf(r, nil)
	if list == nil {
		list = s.successorOrAdmins(nil)
	}
	if holder := s.byUID(hook.responsible); holder.isLiving() && holder.mayTakeOver() && r.readableBy(holder) {
		list = append(slices.DeleteFunc(list, func(a *account) bool { return a == holder }), holder)
	}
	return list
}

// replacersOf returns who is told about an invite: its creator, or else the administrators. A caller who is one of them
// sees it in the response instead.
func (rv *Revocations) replacersOf(x execution, stop Stop, admins []*account) []*account {
	to := admins
	if inviter := rv.s.byUID(stop.Account); inviter.isLiving() && rv.s.admin.isActive(inviter) {
		to = []*account{inviter}
	}
	if slices.ContainsFunc(to, func(a *account) bool { return a.uid == x.by() }) {
		return nil
	}
	return to
}

func (stop Stop) subject() string {
	switch v := stop.Invite; stop.Kind {
	case BotCredential:
		return "The bot " + stop.Name
	case HookCredential:
		return "The webhook " + stop.Name + " in " + stop.Room
	default:
		people := countOf(int64(v.Uses), roleName(v.Admins == v.Uses, v.Guests))
		rooms := strings.ReplaceAll(v.Rooms, ",", ", ")
		return strings.TrimSuffix(fmt.Sprintf("The invite %s for %s in %s", v.Hash.ID(), people, rooms), " in ")
	}
}

const hookRemedy = "An owner of the room can give it a new URL, or resume it if the current URL is safe."

func (stop Stop) notice() string {
	const newInvite = "Anyone who has not joined yet needs a new invite."
	switch subject := stop.subject(); {
	case stop.State == StopResumed:
		return subject + " works again."
	case stop.State == StopContinues:
		return subject + " can read more than the holder of its token, who is not an administrator. We recommend giving it a new token."
	case stop.State == StopNarrowed:
		return subject + " no longer leads to " + stop.Room + ", because someone who may know it has lost access to that room. " + newInvite
	case stop.Kind == InviteCredential:
		return subject + " was revoked, because someone who may know it has lost access. " + newInvite
	case stop.State == StopRevoked && stop.Kind == HookCredential:
		return subject + " was revoked, because its holder has left. An owner of the room can create a new one."
	case stop.State == StopRevoked:
		return subject + " has lost its token, because someone who knew it has left. An administrator can give it a new token."
	case stop.Kind == HookCredential:
		return subject + " is paused, because " + stop.Reason.Explanation() + ". " + hookRemedy
	default:
		return subject + " is paused, because " + stop.Reason.Explanation() +
			". An administrator can give it a new token, or resume it if the current token is safe."
	}
}

func passkeyNotice(a *account, names []string) string {
	text := "These passkeys were removed, because a device that was signed out may have them: " + strings.Join(names, ", ") +
		". You can add your own again in the web app."
	if a.factors().count() == 0 && a.hasFactors() {
		text += " Until you add a passkey or an authenticator app, signing in needs a recovery code."
	}
	return text
}

// noteRefused records that a device of a paused bot was refused. It does nothing below feature level 14.
func (rv *Revocations) noteRefused(at Stamp, bot *account, method string) {
	if b := rv.s.bots.record(bot.uid); rv.s.level >= levelPauseNotices && b.refusal.Error != PausedRefusal {
		b.refusal = BotRefusal{Error: PausedRefusal, Method: method, Date: at.Date}
		putRow(rv.s, &rv.s.bots.records, b)
	}
}

// announceRefusal tells a paused webhook's stewards about the first post that it has lost.
func (rv *Revocations) announceRefusal(before botRecord, refusal BotRefusal) {
	p := rv.s.bots.find(before.account)
	isFirst := refusal.Error == PausedRefusal && before.refusal.Error != PausedRefusal
	if isFirst && p.isHook() && rv.isPaused(p.account) && rv.s.level >= levelPauseNotices {
		rv.s.schedules.queueNotice(rv.stewardsOf(p),
			rv.describeProgram(p, StopPaused).subject()+" is paused, and its posts are being rejected. "+hookRemedy)
	}
}

// IsPausedToken reports whether the token with this hash belongs to a paused bot or webhook.
func (rv *Revocations) IsPausedToken(hash InviteHash) bool {
	p := rv.s.bots.byHash[hash]
	return p != nil && rv.isPaused(p.account)
}

// RefusedPrograms lists the paused bots and webhooks that something has tried to use during the pause.
func (rv *Revocations) RefusedPrograms() (list []Stop) {
	s := rv.s
	for _, stopped := range rv.pauses {
		p := s.bots.find(stopped.account)
		last := s.bots.record(stopped.account).refusal
		// Below level 14, a new pause doesn't clear the refusals of an earlier one.
		isCurrent := last.Error == PausedRefusal && (s.level >= levelPauseNotices || last.Date >= p.lastDate)
		if isCurrent && !(p.isHook() && s.rooms.byID(p.room).archived) {
			list = append(list, rv.describeProgram(p, StopPaused))
		}
	}
	return list
}
