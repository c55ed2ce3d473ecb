package chat

import (
	"cmp"
	"slices"

	"parley/core/chat/internal/codec"
)

// Signing out a thief is not enough, because the thief may have scheduled a message, created a webhook, an invite or a
// bot, or added an email address. The same is true of a colleague who leaves.
//
// A command that ends access therefore describes whom it distrusts in a revocation. This file finds what that party
// knows (revocation_knowers.go), and stops it as revocationTable says. Whatever was created with a stopped bot token
// stops with it. Whoever knows that a change is routine opts out with Keep.
//
// These rules depend on the state's level instead of the entry's. An entry from before a raise can be applied after
// it, and what that entry failed to revoke would never be revoked.

// Keep is the set of things that a revocation leaves in place. A non-empty set requires feature level 13.
type Keep uint8

const (
	// KeepCreated keeps the account's scheduled messages, webhooks, bot tokens, invites and passkeys.
	KeepCreated Keep = 1 << iota
	// KeepAddress keeps the account's email address, even if another device added it.
	KeepAddress

	// KeepAll is the set of all Keep values.
	KeepAll = KeepCreated | KeepAddress
)

// level returns the feature level of a command that has this set, and otherwise requires the given level.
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
func (k Keep) kinds() (set kindSet) {
	if k&KeepCreated != 0 {
		set = allKinds &^ kindsOf(AddressCredential)
	}
	if k&KeepAddress != 0 {
		set |= kindsOf(AddressCredential)
	}
	return set
}

// revocation describes one end of access.
type revocation struct {
	event   RevocationEvent
	account *account
	room    *room // for OnRoomLoss

	// devices lists the distrusted devices. If it is nil, all that the account has ever had are distrusted, except
	// trusted.
	devices []DeviceID
	trusted DeviceID
	// sparesOthersInvites is set if the account has given up its access itself, or may not have lost it at all.
	sparesOthersInvites bool

	keep  Keep
	kinds kindSet // further kinds to keep

	steps []step // set by plan
}

// step is the verdict on one credential.
type step struct {
	credential
	verdict verdict
	// root is the bot whose stop causes this step, or 0 if the distrusted party knows the credential directly.
	root UID
}

// distrustOthers returns a revocation that distrusts all of an account's devices except the caller.
func distrustOthers(event RevocationEvent, a *account, caller *device, keep Keep) revocation {
	r := revocation{event: event, account: a, keep: keep}
	if caller != nil && caller.owner == a && !a.program {
		r.trusted = caller.id
	}
	return r
}

// revoke plans a revocation and carries it out.
func (rv *Revocations) revoke(x execution, r revocation) { rv.carryOut(x, rv.planIfNeeded(r)) }

func (rv *Revocations) planIfNeeded(r revocation) revocation {
	if rv.s.level >= LevelRevocationTable {
		rv.plan(&r)
	}
	return r
}

// plan decides what a revocation does, and changes nothing.
func (rv *Revocations) plan(r *revocation) {
	p := planner{Revocations: rv, revocation: r, rule: &revocationTable[r.event], shared: rv.transferableCredentials()}
	if r.devices != nil {
		p.followDevices()
	}
	for _, c := range append(rv.accountCredentials(r.account), p.shared...) {
		if p.isKnown(c) {
			p.decide(c, 0)
		}
	}
	p.listAccountsToReview()
}

type planner struct {
	*Revocations
	*revocation
	rule   *revocationRule
	shared []credential // the result of transferable
	bots   []step       // the bots that have been visited. Tokens from before level 14 can form a cycle
}

func (p *planner) keeps(kind CredentialKind) bool {
	return (p.rule.keepable & (p.keep.kinds() | p.kinds)).has(kind)
}

// followDevices extends the distrust of a device to those that were signed in from it. It also adds the ended devices
// that approved them, in case an intruder has moved from one to the next.
func (p *planner) followDevices() {
	for i := 0; i < len(p.devices) && !p.keeps(DeviceCredential); i++ {
		isBehind := func(k knower) bool { return k.device == p.devices[i] }
		for _, d := range p.account.devices {
			c := p.deviceCredential(d)
			if d.id != p.trusted && !slices.Contains(p.devices, d.id) && slices.ContainsFunc(p.knowersOf(c), isBehind) {
				p.devices = append(p.devices, d.id)
				p.steps = append(p.steps, step{credential: c, verdict: p.rule.verdicts[DeviceCredential]})
			}
		}
	}
	for _, id := range slices.Clone(p.devices) {
		for _, k := range p.knowersOf(p.deviceCredential(p.s.devices[id])) {
			if k.isApprover && !p.isActiveKnower(k) {
				p.devices = append(p.devices, k.device)
			}
		}
	}
}

// isKnown reports whether the distrusted party knows a credential.
func (p *planner) isKnown(c credential) bool {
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

// isKnownToAllDevices reports whether a credential counts as known to all of its holder's devices, because it has no
// record or gets passed around.
func (rv *Revocations) isKnownToAllDevices(c credential) bool {
	return rv.knowersOf(c) == nil ||
		(c.kind == InviteCredential && rv.s.invites.isShared(rv.s.invites.byHash(c.hash)))
}

func (r *revocation) distrusts(k knower) bool {
	switch {
	case k.account != r.account.uid:
		return false
	case r.devices != nil:
		return slices.Contains(r.devices, k.device)
	}
	return k.device != r.trusted || k.device == DeviceID{}
}

// wasCreatedWith reports whether a bot's current token knows a credential.
func (rv *Revocations) wasCreatedWith(bot *program, c credential) bool {
	return slices.Contains(rv.knowersOf(c), bot.asKnower()) || (c.holder == bot.account.uid && rv.isKnownToAllDevices(c))
}

// decide adds the steps for a credential that the distrusted party knows, directly or through a bot.
func (p *planner) decide(c credential, root UID) {
	st := step{c, p.verdictOn(c, root), root}
	if c.kind == BotCredential && slices.Contains(p.bots, st) {
		return
	}
	p.steps = append(p.steps, st)
	if c.kind != BotCredential || st.verdict == optedOut {
		return
	}
	p.bots = append(p.bots, st)
	if root == 0 && (st.verdict == paused || st.verdict == revoked) {
		root = UID(c.id)
	}
	for _, other := range p.shared {
		if p.wasCreatedWith(p.s.bots.find(UID(c.id)), other) {
			p.decide(other, root)
		}
	}
}

func (p *planner) verdictOn(c credential, root UID) verdict {
	switch own := p.rule.verdicts[c.kind]; {
	case own == listed:
		return listed
	case root != 0:
		return revocationTable[onBotStop].verdicts[c.kind]
	case p.keeps(c.kind):
		return optedOut
	case !p.givesLostRight(c):
		return continues
	default:
		return own
	}
}

// givesLostRight reports whether a credential would give the account what it has lost.
func (p *planner) givesLostRight(c credential) bool {
	s := p.s
	switch {
	case p.event == OnRoomLoss && c.kind == HookCredential:
		return p.room.hasHook(s.bots.find(UID(c.id)))
	case p.event == OnRoomLoss && c.kind == BotCredential: // an administrator can obtain any bot's token anyway
		return !p.account.admin && p.room.readableBy(s.byUID(UID(c.id)))
	case p.event == OnRoomLoss && c.kind == InviteCredential:
		// An invite never leads to a private room that its creator has left, so that needs no step.
		isNamed := slices.Contains(s.invites.roomIDs(p.s.invites.byHash(c.hash)), uint64(p.room.thread.id))
		return isNamed && !p.room.archived && !p.sparesOthersInvites
	case p.event == OnDemotion && c.kind == BotCredential:
		return readsMore(s.byUID(UID(c.id)), p.account)
	case p.event == OnDemotion && c.kind == HookCredential:
		r := s.rooms.byID(s.bots.find(UID(c.id)).room)
		return r.key == WarningRoom && r.private
	case p.event == OnDemotion && c.kind == InviteCredential:
		return c.holder == p.account.uid || s.invites.adminUses(p.s.invites.byHash(c.hash), s.level) > 0
	}
	return true
}

// carryOut takes the steps of a planned revocation.
func (rv *Revocations) carryOut(x execution, r revocation) {
	if rv.s.level == levelRevocation {
		rv.revokeAtLevel13(x, r)
	}
	if rv.s.level < LevelRevocationTable {
		return
	}
	// A pending confirmation or emailed reset link is short-lived, and isn't tied to a device.
	if revocationTable[r.event].verdicts[AddressCredential] == revoked && r.keep&KeepAddress == 0 {
		rv.s.mail.cancelLinks(r.account)
	}
	isHolding := false
	for _, st := range r.steps {
		switch {
		case !rv.exists(st.credential):
		case st.verdict == optedOut && x.callerUID() == r.account.uid:
			rv.addCallerAsKnower(x, st.credential) // an intruder could otherwise keep what another stolen device knew
		case st.verdict == optedOut && r.event == OnSuspension && rv.pauseOf(UID(st.id)) != 0:
			rv.noteProgram(rv.s.bots.find(UID(st.id)), StopPaused, true) // a retry names it again
		case st.verdict == listed:
			rv.note(rv.describe(st, &r))
		case st.verdict == continues && st.kind == BotCredential && r.event == OnDemotion:
			putRow(rv.s, &rv.watchedBots, watchedBot{UID(st.id), r.account.uid})
		case st.verdict == paused, st.verdict == revoked, st.verdict == narrowed:
			isHolding = rv.stop(x, &r, st) || isHolding
		}
	}
	if isHolding {
		rv.s.schedules.announceBotsHold(x, r.account)
	}
}

// exists reports whether a credential is still there. The command or an earlier step may have removed it.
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

// stop pauses, revokes or narrows one credential. It reports whether that has held a scheduled item.
func (rv *Revocations) stop(x execution, r *revocation, st step) bool {
	s := rv.s
	switch a := r.account; {
	case st.kind == DeviceCredential:
		rv.note(rv.describe(st, r))
		x.out.Result.Discarded += bit(!s.fenced(s.devices[st.device]))
		s.endDevice(x.at, s.devices[st.device], x.describeSignOutActor(a), x.out)
	case st.kind == PasskeyCredential:
		rv.revokePasskey(a, a.factors().passkey(st.id))
	case st.kind == AddressCredential:
		s.mail.revokeAddress(x, a)
	case st.kind == BotCredential && st.verdict == revoked:
		rv.revokeToken(x, s.bots.find(UID(st.id)))
		s.schedules.holdForReview(s.byUID(UID(st.id)), x.out)
	case st.kind == BotCredential, st.kind == HookCredential:
		rv.pause(x, s.bots.find(UID(st.id)), pause{r.event, a.uid, cmp.Or(st.root, UID(st.id))})
	case st.verdict == narrowed:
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
	rv.note(Stop{Kind: PasskeyCredential, State: StopRevoked, ID: k.id, Account: a.uid, Name: k.Name})
	rv.s.auth.dropPasskey(a, k)
}

// revokeToken revokes a bot's token because someone who knows it has left.
func (rv *Revocations) revokeToken(x execution, bot *program) {
	rv.noteProgram(bot, StopRevoked, false)
	rv.s.bots.replaceToken(x, bot, InviteHash{})
}

// noteRoomLoss is called when an account may have lost access to a room. isForced is false if it has left the room
// itself.
func (rv *Revocations) noteRoomLoss(x execution, a *account, room *room, isForced bool) {
	r := revocation{event: OnRoomLoss, account: a, room: room, sparesOthersInvites: !isForced}
	switch {
	case rv.s.level < LevelRevocationTable:
		rv.carryOut(x, r)
	case room.key != WarningRoom && (room.private || a.isGuest()): // access to WarningRoom ends with a demotion
		rv.pendingRoomRevocations = append(rv.pendingRoomRevocations, r)
	}
}
