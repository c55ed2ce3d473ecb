package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
)

// Every credential that is paused, revoked or resumed because someone's access has changed is recorded in one list, at
// every feature level. The response to the command contains the list, and every client displays it. The list is not
// replicated state.

// StopState says what has happened to a credential.
type StopState uint8

// The states. Clients refer to them by number, so only append.
const (
	StopPaused StopState = iota + 1 // for a scheduled message, this means that it is held for review
	StopRevoked
	StopResumed
	StopNarrowed  // the invite no longer adds users to Stop.Room
	StopContinues // the credential keeps working, although a distrusted party knows it
)

// Stop describes how one credential was paused, revoked or resumed after a change of access.
type Stop struct {
	Kind  CredentialKind
	State StopState
	Again bool // the credential was already in this state

	// ID is the UID of a bot or webhook, or the ID of a passkey or scheduled item.
	ID uint64
	// Account is the account of a device, passkey, address, reset link or scheduled item, an invite's creator, or the
	// account that an AccountCredential is for.
	Account UID
	Device  DeviceID
	// Name is a device's label, an address, the name of a passkey, bot or webhook, or the name of the account of a reset
	// link, scheduled item or AccountCredential.
	Name string
	// Room and RoomID identify a webhook's room, or the room that an invite has lost.
	Room   string
	RoomID ConversationID

	Reason PauseReason // why a bot or webhook is paused
	Count  uint64      // number of scheduled items; a StopList combines those of one account
	Invite OpenInvite  // the invite before the change, so that an equivalent one can be created
	// NeedsMember is set if only a member of a private room can replace the credential, and the webhook's holder or the
	// reader of an invite's Stop is not one.
	NeedsMember bool
}

// StopList lists the credentials that a command has paused, revoked or resumed, as far as its caller may see them.
type StopList struct {
	Stops []Stop
	More  uint64 // number of items that were omitted from Stops
}

// MaxListedStops is the maximum length of a StopList.
const MaxListedStops = 500

// recordStop adds a credential to the list of those that the current log entry has paused, revoked or resumed. Each
// credential appears once, with its latest state.
func (rv *Revocations) recordStop(stop Stop) {
	list := rv.stopped
	for i := len(list) - 1; i >= 0 && (stop.Kind != ScheduledCredential || stop.Again); i-- {
		old := list[i]
		isSameSecret := old.Device == stop.Device && old.Invite.Hash == stop.Invite.Hash
		isSame := old.Kind == stop.Kind && old.ID == stop.ID && old.Account == stop.Account && isSameSecret
		if isSame && old.State != StopNarrowed {
			stop.Again = stop.Again && old.Again
			list[i] = stop
			return
		}
	}
	rv.stopped = append(list, stop)
}

// recordRevokedResetLink records that a reset link is being revoked, unless it has already expired.
func (rv *Revocations) recordRevokedResetLink(l *resetLink) {
	if rv.now < l.expires {
		rv.recordStop(rv.describeStep(revocationStep{credential: l.credential(), action: revoked}, nil))
	}
}

func (rv *Revocations) recordIntegrationChange(p *integration, state StopState, again bool) {
	stop := rv.describeIntegration(p, state)
	stop.Again = again
	rv.recordStop(stop)
}

// takeStops returns and clears the list of credentials that the current log entry has paused, revoked or resumed, and
// notifies the affected users.
func (rv *Revocations) takeStops(x execution) []Stop {
	list := rv.stopped
	rv.stopped = nil
	if rv.s.level >= levelPauseNotices {
		rv.announceChanges(x, list)
	}
	return list
}

func (rv *Revocations) describeIntegration(p *integration, state StopState) Stop {
	stop := Stop{Kind: p.credential().kind, State: state, ID: uint64(p.account.uid), Name: p.account.name}
	if r := rv.s.rooms.byID(p.room); r != nil {
		stop.Room = r.name
		stop.RoomID = p.room
	}
	if state == StopPaused {
		stop.Reason = rv.pauseOf(p.account.uid)
	}
	return stop
}

// describeInvite describes an invite that is about to be revoked, or to lose a room if lost is not nil.
func (rv *Revocations) describeInvite(v *invite, lost *room) Stop {
	stop := Stop{Kind: InviteCredential, State: StopRevoked, Account: v.by, Invite: rv.s.invites.describe(v, rv.now)}
	if lost == nil {
		return stop
	}
	stop.State = StopNarrowed
	stop.Room = lost.name
	stop.RoomID = lost.thread.id
	if !mayInviteTo(rv.s.byUID(v.by), lost) { // the invite's creator has lost the room, so it is missing from Rooms
		stop.Invite.Rooms = strings.TrimPrefix(stop.Invite.Rooms+","+lost.name, ",")
	}
	return stop
}

func describeScheduledItem(a *account, it *scheduledItem, state StopState) Stop {
	return Stop{Kind: ScheduledCredential, State: state, Again: it.Due == 0, ID: uint64(it.ID), Account: a.uid, Name: a.name,
		Count: 1}
}

// describeStep returns a description of what a planned revocation step will do to its credential.
func (rv *Revocations) describeStep(st revocationStep, r *revocation) Stop {
	s := rv.s
	state := [...]StopState{listed: StopContinues, paused: StopPaused, revoked: StopRevoked, narrowed: StopNarrowed}[st.action]
	stop := Stop{Kind: st.kind, State: state, Account: st.account}
	switch st.kind {
	case DeviceCredential:
		stop.Device = st.device
		stop.Name = s.devices[st.device].label
	case PasskeyCredential:
		stop.ID = st.id
		stop.Name = r.account.factors().passkey(st.id).Name
	case AddressCredential:
		stop.Name = s.mail.userAddedAddress(r.account)
	case BotCredential, HookCredential:
		cause := rv.pauseOf(UID(st.id))
		if cause != 0 && state == StopContinues {
			state = StopPaused
		}
		stop = rv.describeIntegration(s.bots.find(UID(st.id)), state)
		stop.Again = cause != 0 && state == StopPaused
	case InviteCredential:
		stop = rv.describeInvite(rv.s.invites.byHash(st.credential.hash), nil)
	case ResetCredential, AccountCredential:
		stop.Account = UID(st.id)
		stop.Name = s.byUID(stop.Account).name
	case ScheduledCredential:
		it := s.schedules.find(st.account, ScheduledID(st.id))
		if it.isInReview() {
			state = StopPaused
		}
		stop = describeScheduledItem(r.account, it, state)
	}
	return stop
}

// ReportsStops reports whether the response to a command lists the credentials that it paused, revoked or resumed.
func ReportsStops(cmd Command) bool {
	switch c := cmd.(type) {
	case EndDevices, Passwd, ResetPassword, SetPassword, UseReset, Unlink, SetBotToken, SetRole, Suspend, Resume,
		Offboard, DeleteUser, EraseUser, ResumeProgram:
		return true
	case ChangeRoom:
		return c.Op == LeaveRoom || c.Op == RemoveMember
	}
	return false
}

// ReportStops returns the credentials that the last applied entry paused, revoked or resumed, as far as the caller may
// see them. caller is 0 for an operator.
func (rv *Revocations) ReportStops(caller UID, cmd Command, out *Outcome) *StopList {
	viewer := rv.s.byUID(caller)
	stops := slices.Clone(out.Stopped)
	// Only RemoveMember lets a non-administrator affect credentials that someone else knows, so only its list needs
	// filtering.
	if c, _ := cmd.(ChangeRoom); c.Op == RemoveMember && !viewer.admin {
		stops = slices.DeleteFunc(stops, func(stop Stop) bool {
			return stop.Kind != BotCredential &&
				(stop.Kind != HookCredential || !rv.s.rooms.byID(stop.RoomID).readableBy(viewer))
		})
	}
	return rv.summarise(viewer, stops)
}

// summarise builds a StopList for a viewer. It combines the scheduled items of each account, sets NeedsMember and
// limits the length of the list.
func (rv *Revocations) summarise(viewer *account, stops []Stop) *StopList {
	s := rv.s
	list := &StopList{}
	for _, stop := range stops {
		switch stop.Kind {
		case ScheduledCredential:
			stop.ID = 0
			if i := slices.IndexFunc(list.Stops, stop.equalsExceptCount); i >= 0 {
				list.Stops[i].Count++
				continue
			}
		case HookCredential:
			holder := s.byUID(s.bots.find(UID(stop.ID)).responsible)
			stop.NeedsMember = stop.State == StopPaused && !s.rooms.byID(stop.RoomID).readableBy(holder)
		case InviteCredential:
			_, refusal := s.invites.resolveRooms(viewer, stop.Invite.Rooms)
			stop.NeedsMember = refusal.Code != OK
		case AccountCredential:
			if viewer != nil && !viewer.admin { // only administrators and operators can suspend the account
				continue
			}
		}
		if len(list.Stops) < MaxListedStops {
			list.Stops = append(list.Stops, stop)
		} else {
			list.More++
		}
	}
	return list
}

func (stop Stop) equalsExceptCount(other Stop) bool {
	other.Count = stop.Count
	return other == stop
}

// PreviewStops sets b.AtRisk to the credentials that an event would pause or revoke at cluster time now, unless the
// caller exempts them. asker is the requesting device, or nil for an operator. For OnSignOut, lost is the device to
// sign out, or zero for all other devices.
func (rv *Revocations) PreviewStops(b *Belongings, asker *DeviceID, event RevocationEvent, lost DeviceID, now int64) {
	s := rv.s
	var caller *device
	var viewer *account
	if asker != nil {
		caller = s.devices[*asker]
		viewer = caller.owner
	}
	if event == OnRoomLoss || event > OnSuspension {
		return
	}
	r := revocation{event: event, account: s.byUID(b.UID)}
	if !revocationTable[event].isAccountWide {
		r = EndDevices{Device: lost, All: event != OnSignOut || lost == DeviceID{}}.revocation(s, r.account, caller)
		r.event = event
	}
	r.sparesOthersInvites = viewer == r.account
	cs := rv
	cs.plan(&r)
	var stops []Stop
	for _, st := range r.steps {
		changes := st.action == paused || st.action == revoked
		if !changes || (s.level < LevelRevocationTable && !r.appliesAtLevel13(s, st)) || cs.hasExpired(st.credential, now) {
			continue
		}
		stop := cs.describeStep(st, &r)
		if stop.Kind == InviteCredential {
			stop.Invite = s.invites.describe(cs.s.invites.byHash(st.credential.hash), now)
		}
		if stop.Kind == ScheduledCredential || !slices.Contains(stops, stop) {
			stops = append(stops, stop)
		}
	}
	list := cs.summarise(viewer, stops)
	b.AtRisk = list.Stops
	b.More = b.More || list.More > 0
}

func (rv *Revocations) hasExpired(c credential, now int64) bool {
	switch c.kind {
	case InviteCredential:
		return rv.s.invites.byHash(c.hash).expires <= now
	case ResetCredential:
		return rv.s.auth.resetOf(UID(c.id)).expires <= now
	}
	return false
}

// From feature level 14 on, whenever a bot, webhook, invite or passkey is paused or revoked, the people who can restore
// it are notified. Notices are read in every client, so they contain no command lines. They don't name the person who
// lost access either, because that account may be erased later.

// PausedRefusal is the BotRefusal.Error of a call that was rejected because its bot or webhook is paused.
const PausedRefusal = "paused"

func (rv *Revocations) announceChanges(x execution, stops []Stop) {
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
			to = rv.hookNoticeRecipients(s.bots.find(UID(stop.ID)))
		case stop.Kind == InviteCredential:
			to = rv.inviteNoticeRecipients(x, stop, admins)
		case stop.Kind == PasskeyCredential:
			passkeys = append(passkeys, chars.Quote(stop.Name))
			passkeyOwner = s.byUID(stop.Account)
		}
		if stop.State == StopResumed {
			to = slices.DeleteFunc(slices.Clone(to), func(a *account) bool { return a.uid == x.callerUID() })
		}
		if len(to) > 0 {
			s.schedules.queueNotice(to, stop.notice())
		}
	}
	if passkeyOwner != nil {
		s.schedules.queueNotice([]*account{passkeyOwner}, passkeyNotice(passkeyOwner, passkeys))
	}
}

// hookNoticeRecipients returns the users to notify about a webhook: its room's owners and its token holder, or else the
// administrators. It returns nil if the room is archived.
func (rv *Revocations) hookNoticeRecipients(hook *integration) []*account {
	s := rv.s
	r := s.rooms.byID(hook.room)
	if r.archived {
		return nil
	}
	list := s.managersOf(r, nil)
	if list == nil {
		list = s.successorOrAdmins(nil)
	}
	if holder := s.byUID(hook.responsible); holder.isLiving() && holder.canBeSuccessor() && r.readableBy(holder) {
		list = append(slices.DeleteFunc(list, func(a *account) bool { return a == holder }), holder)
	}
	return list
}

// inviteNoticeRecipients returns the users to notify about a revoked invite: its creator, or else the administrators.
// It returns nil if the caller is one of them, because the caller sees it in the response.
func (rv *Revocations) inviteNoticeRecipients(x execution, stop Stop, admins []*account) []*account {
	to := admins
	if inviter := rv.s.byUID(stop.Account); inviter.isLiving() && rv.s.admin.isActive(inviter) {
		to = []*account{inviter}
	}
	if slices.ContainsFunc(to, func(a *account) bool { return a.uid == x.callerUID() }) {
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
		people := formatCount(int64(v.Uses), roleName(v.Admins == v.Uses, v.Guests))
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

// noteRefused records that a call from a paused bot was rejected. It does nothing below feature level 14.
func (rv *Revocations) noteRefused(at Stamp, bot *account, method string) {
	if b := rv.s.bots.record(bot.uid); rv.s.level >= levelPauseNotices && b.lastError.Error != PausedRefusal {
		b.lastError = BotRefusal{Error: PausedRefusal, Method: method, Date: at.Date}
		rv.s.bots.putRecord(b)
	}
}

// announceRejectedPost notifies the users who are responsible for a paused webhook when one of its posts is rejected
// for the first time.
func (rv *Revocations) announceRejectedPost(before botRecord, refusal BotRefusal) {
	p := rv.s.bots.find(before.account)
	isFirst := refusal.Error == PausedRefusal && before.lastError.Error != PausedRefusal
	if isFirst && p.isHook() && rv.isPaused(p.account) && rv.s.level >= levelPauseNotices {
		rv.s.schedules.queueNotice(rv.hookNoticeRecipients(p),
			rv.describeIntegration(p, StopPaused).subject()+" is paused, and its posts are being rejected. "+hookRemedy)
	}
}

// IsPausedToken reports whether the token with this hash belongs to a paused bot or webhook.
func (rv *Revocations) IsPausedToken(hash InviteHash) bool {
	p := rv.s.bots.withToken(hash)
	return p != nil && rv.isPaused(p.account)
}

// PausedIntegrationsInUse lists the paused bots and webhooks whose tokens have been used, and rejected, during the
// pause.
func (rv *Revocations) PausedIntegrationsInUse() (list []Stop) {
	s := rv.s
	for _, stopped := range rv.pauses {
		p := s.bots.find(stopped.account)
		last := s.bots.record(stopped.account).lastError
		// Below feature level 14, a new pause doesn't clear the rejection that was recorded during an earlier one.
		isCurrent := last.Error == PausedRefusal && (s.level >= levelPauseNotices || last.Date >= p.lastDate)
		if isCurrent && !(p.isHook() && s.rooms.byID(p.room).archived) {
			list = append(list, rv.describeIntegration(p, StopPaused))
		}
	}
	return list
}
