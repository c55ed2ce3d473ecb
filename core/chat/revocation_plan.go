package chat

import (
	"cmp"
	"slices"

	"parley/core/chat/internal/codec"
)

// Signing out a thief is not enough, because the thief may have scheduled a message, created a webhook, an invite or a
// bot, or added an email address. The same is true of a colleague who leaves. A command that ends access therefore
// describes the account or devices that it distrusts in a revocation. This file finds the credentials that they know
// (revocation_knowers.go), and pauses or revokes them according to revocationTable. Credentials that were
// created with an affected bot token are affected too. A caller who knows that a change is routine can opt out with
// Keep.
//
// These rules depend on the state's feature level instead of the entry's. An entry that was proposed before the level
// was raised can be applied afterwards, and anything that it failed to revoke would never be revoked.

// Keep selects the credentials that a caller exempts from a revocation. A non-empty set requires feature level 13.
type Keep uint8

const (
	// KeepCreated keeps the account's scheduled messages, webhooks, bot tokens, invites and passkeys.
	KeepCreated Keep = 1 << iota
	// KeepAddress keeps the account's email address, even if another device added it.
	KeepAddress

	// KeepAll is the set of all Keep values.
	KeepAll = KeepCreated | KeepAddress
)

// level returns the feature level that a command with these exemptions requires. If there are none, it returns the
// given level.
func (k Keep) level(otherwise uint8) uint8 {
	if k != 0 {
		return Level13
	}
	return otherwise
}

// fields drops unknown bits, because no replica could decode them.
func (k *Keep) fields(v *codec.Visitor) {
	*k &= KeepAll
	v.OptionalByte(k, KeepAll)
}

// auditSuffix records an opt-out in the audit log.
func (k Keep) auditSuffix() string {
	if k&KeepCreated == 0 {
		return ""
	}
	return ", keeping what the account created"
}

// kinds returns the kinds of credential that the set keeps.
func (k Keep) kinds() (set credentialKindSet) {
	if k&KeepCreated != 0 {
		set = allKinds &^ kindsOf(AddressCredential)
	}
	if k&KeepAddress != 0 {
		set |= kindsOf(AddressCredential)
	}
	return set
}

// revocation describes one loss of access: the event, and the account or devices that are no longer trusted.
type revocation struct {
	event   RevocationEvent
	account *account
	room    *room // for OnRoomLoss

	// distrustedDevices lists the distrusted devices. If it is nil, every device that the account has ever had is
	// distrusted, except the trusted one.
	distrustedDevices []DeviceID
	trustedDevice     DeviceID
	// sparesOthersInvites exempts the invites that other users created. It is set if the user gave up access
	// voluntarily, or may not have lost it at all.
	sparesOthersInvites bool

	keep           Keep
	extraKeptKinds credentialKindSet // kinds of credential to keep, in addition to keep

	steps []revocationStep // set by plan
}

// revocationStep is the action that a revocation takes on one credential.
type revocationStep struct {
	credential
	action revocationAction
	// causedByBot is the paused or revoked bot whose token created this credential, or 0 if the distrusted party knows
	// the credential directly.
	causedByBot UID
}

// distrustOthers returns a revocation that distrusts all of an account's devices except the caller.
func distrustOthers(event RevocationEvent, a *account, caller *device, keep Keep) revocation {
	r := revocation{event: event, account: a, keep: keep}
	if caller != nil && caller.owner == a && !a.program {
		r.trustedDevice = caller.id
	}
	return r
}

// revoke plans and executes a revocation.
func (rv *Revocations) revoke(x execution, r revocation) { rv.executeRevocation(x, rv.planIfNeeded(r)) }

func (rv *Revocations) planIfNeeded(r revocation) revocation {
	if rv.s.level >= LevelRevocationTable {
		rv.plan(&r)
	}
	return r
}

// plan fills in the steps of a revocation without changing the state.
func (rv *Revocations) plan(r *revocation) {
	p := revocationPlanner{Revocations: rv, revocation: r, rule: &revocationTable[r.event], shared: rv.transferableCredentials()}
	if r.distrustedDevices != nil {
		p.distrustLinkedDevices()
	}
	for _, c := range append(rv.accountCredentials(r.account), p.shared...) {
		if p.isCompromised(c) {
			p.addStepsFor(c, 0)
		}
	}
	p.listAccountsToReview()
}

type revocationPlanner struct {
	*Revocations
	*revocation
	rule        *revocationRule
	shared      []credential     // cached result of transferable
	visitedBots []revocationStep // the bots that have been visited. Tokens from before level 14 can form a cycle
}

func (p *revocationPlanner) keeps(kind CredentialKind) bool {
	return (p.rule.optOutKinds & (p.keep.kinds() | p.extraKeptKinds)).has(kind)
}

// distrustLinkedDevices also distrusts the devices that were signed in from a distrusted device. It then adds the
// signed-out devices that approved any of them, in case an intruder has moved from one device to the next.
func (p *revocationPlanner) distrustLinkedDevices() {
	for i := 0; i < len(p.distrustedDevices) && !p.keeps(DeviceCredential); i++ {
		isBehind := func(k knower) bool { return k.device == p.distrustedDevices[i] }
		for _, d := range p.account.devices {
			c := p.deviceCredential(d)
			if d.id != p.trustedDevice && !slices.Contains(p.distrustedDevices, d.id) && slices.ContainsFunc(p.knowersOf(c), isBehind) {
				p.distrustedDevices = append(p.distrustedDevices, d.id)
				p.steps = append(p.steps, revocationStep{credential: c, action: p.rule.actions[DeviceCredential]})
			}
		}
	}
	for _, id := range slices.Clone(p.distrustedDevices) {
		for _, k := range p.knowersOf(p.deviceCredential(p.s.devices[id])) {
			if k.isApprover && !p.isActiveKnower(k) {
				p.distrustedDevices = append(p.distrustedDevices, k.device)
			}
		}
	}
}

// isCompromised reports whether the distrusted party knows a credential.
func (p *revocationPlanner) isCompromised(c credential) bool {
	switch {
	case c.holder == p.account.uid && (p.rule.isAccountWide || p.isKnownToAllDevices(c)):
		return true
	case c.kind == InviteCredential && p.rule.isAccountWide && !p.sparesOthersInvites:
		if p.s.invites.mayBeKnownTo(p.account, p.s.invites.byHash(c.hash)) {
			return true
		}
	}
	return slices.ContainsFunc(p.knowersOf(c), p.distrusts)
}

// isKnownToAllDevices reports whether all of the holder's devices are assumed to know a credential, because there is no
// record of which do, or because it is a shared invite.
func (rv *Revocations) isKnownToAllDevices(c credential) bool {
	return rv.knowersOf(c) == nil ||
		(c.kind == InviteCredential && rv.s.invites.isShared(rv.s.invites.byHash(c.hash)))
}

func (r *revocation) distrusts(k knower) bool {
	switch {
	case k.account != r.account.uid:
		return false
	case r.distrustedDevices != nil:
		return slices.Contains(r.distrustedDevices, k.device)
	}
	return k.device != r.trustedDevice || k.device == DeviceID{}
}

// wasCreatedWith reports whether a credential was created with, or revealed to, a bot's current token.
func (rv *Revocations) wasCreatedWith(bot *integration, c credential) bool {
	return slices.Contains(rv.knowersOf(c), bot.asKnower()) || (c.holder == bot.account.uid && rv.isKnownToAllDevices(c))
}

// addStepsFor adds the revocation steps for a credential that the distrusted party knows, either directly or through a
// bot.
func (p *revocationPlanner) addStepsFor(c credential, root UID) {
	st := revocationStep{c, p.actionFor(c, root), root}
	if c.kind == BotCredential && slices.Contains(p.visitedBots, st) {
		return
	}
	p.steps = append(p.steps, st)
	if c.kind != BotCredential || st.action == optedOut {
		return
	}
	p.visitedBots = append(p.visitedBots, st)
	if root == 0 && (st.action == paused || st.action == revoked) {
		root = UID(c.id)
	}
	for _, other := range p.shared {
		if p.wasCreatedWith(p.s.bots.find(UID(c.id)), other) {
			p.addStepsFor(other, root)
		}
	}
}

func (p *revocationPlanner) actionFor(c credential, root UID) revocationAction {
	switch own := p.rule.actions[c.kind]; {
	case own == listed:
		return listed
	case root != 0:
		return revocationTable[onBotStop].actions[c.kind]
	case p.keeps(c.kind):
		return optedOut
	case !p.restoresLostAccess(c):
		return continues
	default:
		return own
	}
}

// restoresLostAccess reports whether a credential would give the account back the room or role that it has lost.
func (p *revocationPlanner) restoresLostAccess(c credential) bool {
	s := p.s
	switch {
	case p.event == OnRoomLoss && c.kind == HookCredential:
		return p.room.hasHook(s.bots.find(UID(c.id)))
	case p.event == OnRoomLoss && c.kind == BotCredential: // an administrator can obtain any bot's token anyway
		return !p.account.admin && p.room.readableBy(s.byUID(UID(c.id)))
	case p.event == OnRoomLoss && c.kind == InviteCredential:
		// An invite never adds users to a private room that its creator has left, so that case needs no step.
		isNamed := slices.Contains(s.invites.roomIDs(p.s.invites.byHash(c.hash)), uint64(p.room.thread.id))
		return isNamed && !p.room.archived && !p.sparesOthersInvites
	case p.event == OnDemotion && c.kind == BotCredential:
		return botHasMoreAccess(s.byUID(UID(c.id)), p.account)
	case p.event == OnDemotion && c.kind == HookCredential:
		r := s.rooms.byID(s.bots.find(UID(c.id)).room)
		return r.key == WarningRoom && r.private
	case p.event == OnDemotion && c.kind == InviteCredential:
		return c.holder == p.account.uid || s.invites.adminUses(p.s.invites.byHash(c.hash), s.level) > 0
	}
	return true
}

// executeRevocation executes the steps of a planned revocation.
func (rv *Revocations) executeRevocation(x execution, r revocation) {
	if rv.s.level == levelRevocation {
		rv.revokeAtLevel13(x, r)
	}
	if rv.s.level < LevelRevocationTable {
		return
	}
	// Cancel pending confirmation and reset links whoever requested them, because they are short-lived and not tied to
	// a device.
	if revocationTable[r.event].actions[AddressCredential] == revoked && r.keep&KeepAddress == 0 {
		rv.s.mail.cancelLinks(r.account)
	}
	isHolding := false
	for _, st := range r.steps {
		switch {
		case !rv.exists(st.credential):
		case st.action == optedOut && x.callerUID() == r.account.uid:
			// Record that this device knows it. Otherwise an intruder could keep it permanently from a second stolen
			// device.
			rv.addCallerAsKnower(x, st.credential)
		case st.action == optedOut && r.event == OnSuspension && rv.pauseOf(UID(st.id)) != 0:
			rv.recordIntegrationChange(rv.s.bots.find(UID(st.id)), StopPaused, true) // list it again in the response to a retry
		case st.action == listed:
			rv.recordStop(rv.describeStep(st, &r))
		case st.action == continues && st.kind == BotCredential && r.event == OnDemotion:
			putRow(rv.s, &rv.watchedBots, watchedBot{UID(st.id), r.account.uid})
		case st.action == paused, st.action == revoked, st.action == narrowed:
			isHolding = rv.applyRevocationStep(x, &r, st) || isHolding
		}
	}
	if isHolding {
		rv.s.schedules.notifyBotOwnerOfHold(x, r.account)
	}
}

// exists reports whether a credential still exists. The command or an earlier step may have removed it.
func (rv *Revocations) exists(c credential) bool {
	switch s := rv.s; c.kind {
	case DeviceCredential:
		return s.devices[c.device] != nil
	case BotCredential, HookCredential:
		return s.bots.HasToken(UID(c.id))
	case InviteCredential:
		return s.invites.findInvite(c.hash) >= 0
	case ResetCredential:
		return s.auth.resetOf(UID(c.id)) != nil
	}
	return true
}

// applyRevocationStep pauses or revokes one credential, or removes a room from an invite. It reports whether it put a
// scheduled message on hold.
func (rv *Revocations) applyRevocationStep(x execution, r *revocation, st revocationStep) bool {
	s := rv.s
	switch a := r.account; {
	case st.kind == DeviceCredential:
		rv.recordStop(rv.describeStep(st, r))
		x.out.Result.Discarded += bit(!s.fenced(s.devices[st.device]))
		s.endDevice(x.at, s.devices[st.device], x.describeSignOutActor(a), x.out)
	case st.kind == PasskeyCredential:
		rv.revokePasskey(a, a.factors().passkey(st.id))
	case st.kind == AddressCredential:
		s.mail.revokeAddress(x, a)
	case st.kind == BotCredential && st.action == revoked:
		rv.revokeToken(x, s.bots.find(UID(st.id)))
		s.schedules.holdForReview(s.byUID(UID(st.id)), x.out)
	case st.kind == BotCredential, st.kind == HookCredential:
		rv.pause(x, s.bots.find(UID(st.id)), pauseRecord{r.event, a.uid, cmp.Or(st.causedByBot, UID(st.id))})
	case st.action == narrowed:
		s.invites.dropRoom(rv.s.invites.byHash(st.credential.hash), r.room)
	case st.kind == InviteCredential:
		s.invites.revoke(s.invites.findInvite(st.hash))
	case st.kind == ResetCredential:
		s.auth.revokeResets(func(l *resetLink) bool { return l.account == UID(st.id) })
	case st.kind == ScheduledCredential:
		it := s.schedules.find(a.uid, ScheduledID(st.id))
		s.schedules.holdItemForReview(a, it, x.out)
		return it.Due != 0
	}
	return false
}

func (rv *Revocations) revokePasskey(a *account, k *storedPasskey) {
	rv.recordStop(Stop{Kind: PasskeyCredential, State: StopRevoked, ID: k.id, Account: a.uid, Name: k.Name})
	rv.s.auth.dropPasskey(a, k)
}

// revokeToken revokes a bot's token because someone who knows it has left.
func (rv *Revocations) revokeToken(x execution, bot *integration) {
	rv.recordIntegrationChange(bot, StopRevoked, false)
	rv.s.bots.replaceToken(x, bot, InviteHash{})
}

// onRoomAccessLost revokes the credentials that would let an account keep reading a room to which it may have lost
// access. isForced is false if the user left voluntarily.
func (rv *Revocations) onRoomAccessLost(x execution, a *account, room *room, isForced bool) {
	r := revocation{event: OnRoomLoss, account: a, room: room, sparesOthersInvites: !isForced}
	switch {
	case rv.s.level < LevelRevocationTable:
		rv.executeRevocation(x, r)
	case room.key != WarningRoom && (room.private || a.isGuest()): // access to WarningRoom ends with a demotion
		rv.pendingRoomRevocations = append(rv.pendingRoomRevocations, r)
	}
}
