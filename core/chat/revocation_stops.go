package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
)

// Whatever stops or resumes because someone's access has changed is noted in one list, at every feature level. The
// response to the command carries the list, and every client renders it. The list is not replicated state.

// StopState says what has happened to a credential.
type StopState uint8

// The states. Clients refer to them by number, so only append.
const (
	StopPaused StopState = iota + 1 // a scheduled item is held for review
	StopRevoked
	StopResumed
	StopNarrowed  // an invite no longer leads to Stop.Room
	StopContinues // the distrusted party knows it, but it keeps working
)

// Stop describes what a change of access has done to one credential.
type Stop struct {
	Kind  CredentialKind
	State StopState
	Again bool // it was already in this state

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

	Reason PauseReason // of a paused bot or webhook
	Count  uint64      // of scheduled items. A StopList has one Stop for all of an account's
	Invite OpenInvite  // as it was before, so that an equivalent one can replace it
	// NeedsMember is set if only a member of a private room can replace the credential, and the webhook's holder or the
	// reader of an invite's Stop is not one.
	NeedsMember bool
}

// StopList is what a command has stopped or resumed, as its caller may see it.
type StopList struct {
	Stops []Stop
	More  uint64 // the number of further stops
}

// MaxListedStops is the maximum length of a StopList.
const MaxListedStops = 500

// note adds to the current entry's list. A credential appears once, with its latest state.
func (rv *Revocations) note(stop Stop) {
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

// noteRevokedReset records that a reset link is being revoked, unless it has already expired.
func (rv *Revocations) noteRevokedReset(l *resetLink) {
	if rv.now < l.expires {
		rv.note(rv.describe(step{credential: l.credential(), verdict: revoked}, nil))
	}
}

func (rv *Revocations) noteProgram(p *program, state StopState, again bool) {
	stop := rv.describeProgram(p, state)
	stop.Again = again
	rv.note(stop)
}

// takeStops announces the stops that have been noted, and returns them.
func (rv *Revocations) takeStops(x execution) []Stop {
	list := rv.stopped
	rv.stopped = nil
	if rv.s.level >= levelPauseNotices {
		rv.announce(x, list)
	}
	return list
}

func (rv *Revocations) describeProgram(p *program, state StopState) Stop {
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
	if !mayInviteTo(rv.s.byUID(v.by), lost) { // the inviter is the one who has lost it
		stop.Invite.Rooms = strings.TrimPrefix(stop.Invite.Rooms+","+lost.name, ",")
	}
	return stop
}

func describeItem(a *account, it *scheduledItem, state StopState) Stop {
	return Stop{Kind: ScheduledCredential, State: state, Again: it.Due == 0, ID: uint64(it.ID), Account: a.uid, Name: a.name,
		Count: 1}
}

// describe returns the Stop of a step that has not been taken yet.
func (rv *Revocations) describe(st step, r *revocation) Stop {
	s := rv.s
	state := [...]StopState{listed: StopContinues, paused: StopPaused, revoked: StopRevoked, narrowed: StopNarrowed}[st.verdict]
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
		stop = rv.describeProgram(s.bots.find(UID(st.id)), state)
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
		stop = describeItem(r.account, it, state)
	}
	return stop
}

// ReportsStops reports whether the response to a command has a StopList.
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

// ReportStops returns the list of the entry that was just applied, for its caller, who is 0 for an operator.
func (rv *Revocations) ReportStops(caller UID, cmd Command, out *Outcome) *StopList {
	viewer := rv.s.byUID(caller)
	stops := slices.Clone(out.Stopped)
	// Any other command of someone who isn't an administrator stops only what that person knows.
	if c, _ := cmd.(ChangeRoom); c.Op == RemoveMember && !viewer.admin {
		stops = slices.DeleteFunc(stops, func(stop Stop) bool {
			return stop.Kind != BotCredential &&
				(stop.Kind != HookCredential || !rv.s.rooms.byID(stop.RoomID).readableBy(viewer))
		})
	}
	return rv.summarise(viewer, stops)
}

// summarise counts the scheduled items of each account, completes the stops, and limits their number.
func (rv *Revocations) summarise(viewer *account, stops []Stop) *StopList {
	s := rv.s
	list := &StopList{}
	for _, stop := range stops {
		switch stop.Kind {
		case ScheduledCredential:
			stop.ID = 0
			if i := slices.IndexFunc(list.Stops, stop.isCountedWith); i >= 0 {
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
			if viewer != nil && !viewer.admin { // nobody else can suspend it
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

func (stop Stop) isCountedWith(other Stop) bool {
	other.Count = stop.Count
	return other == stop
}

// PreviewStops sets b.AtRisk to what an event would stop at cluster time now, unless the caller kept it. asker is the
// requesting device, or nil for an operator. For OnSignOut, lost is the device to sign out, or zero for all others.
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
		changes := st.verdict == paused || st.verdict == revoked
		if !changes || (s.level < LevelRevocationTable && !r.isTakenAtLevel13(s, st)) || cs.hasExpired(st.credential, now) {
			continue
		}
		stop := cs.describe(st, &r)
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

// noteRefused records that a device of a paused bot was refused. It does nothing below feature level 14.
func (rv *Revocations) noteRefused(at Stamp, bot *account, method string) {
	if b := rv.s.bots.record(bot.uid); rv.s.level >= levelPauseNotices && b.lastError.Error != PausedRefusal {
		b.lastError = BotRefusal{Error: PausedRefusal, Method: method, Date: at.Date}
		rv.s.bots.putRecord(b)
	}
}

// announceRefusal tells a paused webhook's stewards about the first post that it has lost.
func (rv *Revocations) announceRefusal(before botRecord, refusal BotRefusal) {
	p := rv.s.bots.find(before.account)
	isFirst := refusal.Error == PausedRefusal && before.lastError.Error != PausedRefusal
	if isFirst && p.isHook() && rv.isPaused(p.account) && rv.s.level >= levelPauseNotices {
		rv.s.schedules.queueNotice(rv.stewardsOf(p),
			rv.describeProgram(p, StopPaused).subject()+" is paused, and its posts are being rejected. "+hookRemedy)
	}
}

// IsPausedToken reports whether the token with this hash belongs to a paused bot or webhook.
func (rv *Revocations) IsPausedToken(hash InviteHash) bool {
	p := rv.s.bots.withToken(hash)
	return p != nil && rv.isPaused(p.account)
}

// RefusedPrograms lists the paused bots and webhooks that something has tried to use during the pause.
func (rv *Revocations) RefusedPrograms() (list []Stop) {
	s := rv.s
	for _, stopped := range rv.pauses {
		p := s.bots.find(stopped.account)
		last := s.bots.record(stopped.account).lastError
		// Below level 14, a new pause doesn't clear the refusals of an earlier one.
		isCurrent := last.Error == PausedRefusal && (s.level >= levelPauseNotices || last.Date >= p.lastDate)
		if isCurrent && !(p.isHook() && s.rooms.byID(p.room).archived) {
			list = append(list, rv.describeProgram(p, StopPaused))
		}
	}
	return list
}
