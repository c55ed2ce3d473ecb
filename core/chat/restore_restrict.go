package chat

import (
	"slices"

	"parley/core/chat/internal/codec"
)

// RestrictRestore removes one permission from the state that a cluster was restored with, without the side effects that
// an operator's command would have. It does nothing if its target doesn't exist. No running server proposes it, and the
// restore applies it before any server starts, so the cluster need not have reached the command's feature level. It
// writes only rows that are valid at the state's level.
type RestrictRestore struct {
	Op        RestrictOp
	Account   UID
	ID, Value uint64
	Text      string
}

// RestrictOp is the operation of a RestrictRestore.
type RestrictOp uint8

const (
	restrictPending RestrictOp = iota + 1 // drop the pending work
	restrictBackups                       // suspend backups, and send Text to the administrators
	restrictToSSO                         // require SSO, even if no administrator is linked
	restrictPause                         // pause the bot or webhook Account for the reasons in Text, or else the cause Value

	// These operations apply to the invite whose hash is Text.
	restrictInviteUses // leave at most ID uses, and at most Value for administrators
	restrictInviteRoom // remove the room ID

	// These operations apply to Account.
	restrictSuspension // suspend it, and block the addresses in Text from SSO
	restrictDeletion   // delete it, with the date Value
	restrictToMember
	restrictToGuest
	restrictPassword   // remove its password and SSO link
	restrictToRules    // apply the SSO rules to it
	restrictRejected   // record that the provider has signed it out. Value is 1 if the user is known to have left
	restrictRecentAuth // make the device Text authenticate again
	restrictCounter    // reject the codes or signatures of its 2FA method ID up to Value
	restrictLink       // revoke its link or code with the hash Text
	restrictAddress    // remove its email address
	restrictSender     // block the account ID
	restrictSchedule   // hold its scheduled item ID. Value is 1 for a review
	restrictWatch      // watch the bot ID, whose token it knows

	// These operations apply to the room with this ID.
	restrictToPrivate
	restrictHistory // hide the history from new members
	restrictToOwners
	restrictToArchive

	// These operations apply to the membership of Account in the room with this ID.
	restrictMembership
	restrictToNewMessages
	restrictOwner
)

func (RestrictRestore) info() Info {
	return Info{Kind: 120, Name: "restrictrestore", Level: Level14, From: FromLeader, Rate: Unlimited}
}

func (c RestrictRestore) fields(v *codec.Visitor) Command {
	v.Byte(&c.Op)
	v.Number(&c.Account)
	v.Number(&c.ID, &c.Value)
	v.Text(&c.Text)
	return c
}

func (c RestrictRestore) apply(s *State, x execution) {
	a := s.byUID(c.Account)
	r := s.rooms.find(Where{ID: ConversationID(c.ID)})
	switch {
	case s.level < FloorLevel:
		x.out.Result.Code = NotAllowed
	case c.Op < restrictInviteUses:
		c.restrictCluster(s, x)
	case c.Op < restrictSuspension:
		c.restrictInvite(s)
	case c.Op < restrictToPrivate:
		if a.isLiving() {
			c.restrictAccount(s, x, a)
		}
	case r == nil || r.importing:
	case c.Op < restrictMembership:
		c.restrictRoom(s, r)
	case a != nil && r.member(a) != nil:
		c.restrictMember(s, x, r.member(a))
	}
}

func (c RestrictRestore) restrictCluster(s *State, x execution) {
	switch {
	case c.Op == restrictPending:
		s.restores.dropPendingWork(x.at, x.out)
	case c.Op == restrictBackups:
		suspendBackups(s, x.at, c.Text)
	case c.Op == restrictToSSO && s.sso.isOn():
		s.settings.RequireProvider = true // set it first, so that Set skips the check for a linked administrator
		s.set(x.at, Set{requireProviderName, "required"}, x.out)
		for _, a := range s.byKey {
			s.auth.startSSOLinkGracePeriod(x.at, a)
		}
	case c.Op == restrictPause && s.bots.HasToken(c.Account) && c.Value != 0:
		c.pause(s, x, s.bots.find(c.Account))
	}
}

func (c RestrictRestore) pause(s *State, x execution, p *integration) {
	cause := PauseReason(min(c.Value, uint64(PausedByDeparture)))
	if s.level >= levelPauseReasons {
		reasons := pauseReasons{encodedReasons: c.Text}
		if !reasons.isWellFormed() {
			s.revocations.pauseAfterRestore(x, p, cause)
			return
		}
		for _, why := range reasons.list() {
			s.revocations.pause(x, p, why)
		}
		return
	}
	s.revocations.restorePauseAtLevel13(x, p, cause)
}

func (c RestrictRestore) restrictInvite(s *State) {
	if len(c.Text) != len(InviteHash{}) {
		return
	}
	v := s.invites.byHash(InviteHash([]byte(c.Text)))
	if v == nil {
		return
	}
	if c.Op == restrictInviteRoom {
		s.invites.replaceRooms(v, difference(s.invites.roomIDs(v), []uint64{c.ID}))
		return
	}
	v.uses = max(min(v.uses, c.ID), 1)
	v.admins = min(v.admins, v.uses, c.Value)
	s.change(v.row())
}

func (c RestrictRestore) restrictAccount(s *State, x execution, a *account) {
	switch c.Op {
	case restrictSuspension:
		s.admin.setSuspended(a, true)
		s.closeAll(a, nil, DeviceClosed, x.out)
		if c.Text != "" && (Offboard{Refuse: c.Text}).CheckAddresses() == nil {
			s.sso.blockAddresses(a, c.Text)
		}
	case restrictDeletion:
		s.admin.setSuspended(a, false)
		for _, m := range slices.Clone(a.rooms) {
			s.rooms.endMembership(x.at, m, x.out)
			s.rooms.archiveIfAbandoned(m.room)
		}
		x.at.Date = int64(c.Value & maxKey)
		s.forgetAccount(x.at, a, x.out)
	case restrictToMember, restrictToGuest:
		s.admin.setRole(a, false)
		s.removeNonAdminsFromWarningRooms(x)
		s.setGuest(a, a.isGuest() || c.Op == restrictToGuest)
	case restrictAddress:
		s.mail.removeAddress(a, x.out)
	case restrictSender:
		if other := s.byUID(UID(c.ID)); other.isLiving() && other != a && !a.blocks(other) {
			s.addBlock(a, other)
			s.changed.blocks = append(s.changed.blocks, [2]UID{a.uid, other.uid})
		}
	case restrictWatch:
		if s.level >= levelWatchedBots && s.bots.HasToken(UID(c.ID)) {
			s.revocations.watch(watchedBot{UID(c.ID), a.uid})
		}
	case restrictSchedule:
		c.holdScheduled(&s.schedules, a, x.out)
	default:
		c.restrictCredential(s, x, a)
	}
}

func (c RestrictRestore) restrictCredential(s *State, x execution, a *account) {
	link, isLinked := s.sso.storedLink(a.uid)
	switch f := a.factors(); {
	case c.Op == restrictPassword && !a.program:
		s.auth.setCredential(x.at, a, noPassword)
	case c.Op == restrictToRules && isLinked:
		link.matchedRule = true
		s.sso.putLink(link)
	case c.Op == restrictRejected && isLinked:
		if c.Value == 0 {
			s.sso.setSignOutState(s.sso.ruleStatusOf(link), unexplained)
			s.revocations.recordSSORejection(a, x.at.Time)
		}
		link.signedOutByProvider = true
		s.sso.putLink(link)
		s.sso.dropRefreshTokens(a.uid)
	case c.Op == restrictRecentAuth:
		s.auth.expireRecentAuth(a, c.Text)
	case c.Op == restrictCounter && f.passkey(c.ID) != nil:
		f.passkey(c.ID).counter = max(f.passkey(c.ID).counter, c.Value)
		s.touchRow(passkeyTable, rowKey{uint64(a.uid), c.ID})
	case c.Op == restrictCounter && f.app.id == c.ID && c.ID != 0:
		s.auth.mutableFactors(a).app.counter = max(f.app.counter, c.Value)
	case c.Op == restrictLink:
		c.revokeLink(s, a)
	}
}

func (c RestrictRestore) revokeLink(s *State, a *account) {
	isMeant := func(hash InviteHash) bool { return string(hash[:]) == c.Text }
	s.auth.deleteResets(func(l *resetLink) bool { return l.account == a.uid && isMeant(l.hash) })
	s.auth.deleteGrants(a, func(g signInGrant) bool { return isMeant(g.hash) })
	if e := a.email(); e != nil && (isMeant(e.confirmLink.hash) || isMeant(e.resetLink.hash)) {
		s.mail.cancelLinks(a)
	}
}

func (c RestrictRestore) holdScheduled(l *Schedules, a *account, out *Outcome) {
	it := l.find(a.uid, ScheduledID(c.ID))
	if it == nil || it.Due == 0 || !it.sendsMessage() {
		return
	}
	label := ""
	if c.Value != 0 {
		label = ReviewLabel
	}
	if a.program {
		l.queueNotice(l.s.responsibleUsers(a), l.noticeHeading(it, it.Due)+heldAfterRestore)
	}
	l.hold(*it, label, out)
}

func (c RestrictRestore) restrictRoom(s *State, r *room) {
	switch {
	case r.isGroupDM():
	// Only an import can make a public room private.
	case c.Op == restrictToPrivate && !r.private && s.imports.find(r.thread.id) != nil:
		s.imports.makePrivate(r)
		s.rooms.touch(r)
	case c.Op == restrictHistory:
		r.sharesHistory = false
		s.touchRow(sharedHistoryTable, rowKey{c.ID})
	case c.Op == restrictToOwners:
		s.rooms.putOption(r, OwnersOnly, true)
	case c.Op == restrictToArchive && !r.archived:
		s.rooms.archive(r)
	}
}

func (c RestrictRestore) restrictMember(s *State, x execution, m *membership) {
	switch {
	case c.Op == restrictOwner && m.owner:
		m.owner = false
		s.rooms.touchMembership(m)
		s.emitRoleChange(x.at, m, x.out)
	case c.Op == restrictMembership:
		s.emitLeft(x.at, m, true, x.out)
		s.rooms.endMembership(x.at, m, x.out)
		s.rooms.archiveIfAbandoned(m.room)
	case c.Op == restrictToNewMessages && !m.room.isGroupDM():
		s.emitLeft(x.at, m, true, x.out)
		s.rooms.endMembership(x.at, m, x.out)
		again := s.rooms.join(m.room, m.account)
		again.owner = m.owner
		s.emitJoined(x.at, again, x.out)
	}
}
