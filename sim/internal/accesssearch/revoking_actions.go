package accesssearch

import (
	"slices"

	"parley/core/chat"
)

// The actions in this file revoke or restore access, or change who could use a secret.

func (s *search) revokingActions() []func() *action {
	return []func() *action{s.approveDevice, s.usePasskey, s.createSinglePassword, s.signOutOne, s.signOutOne, s.signOutAll,
		s.changePassword, s.useResetLink, s.replaceToken, s.takeOverWebhook, s.resumeIntegration, s.resumeIntegration,
		s.addToRoom, s.removeFromRoom, s.removeFromRoom, s.writeToBot, s.changeRole, s.changeRole, s.suspend,
		s.resumeUser, s.removeUser, s.rejectAtProvider, s.passUnconfirmedMax}
}

// adminOrOperator returns the neutral administrator's session, or nil for an operator.
func (s *search) adminOrOperator() *session { return pick(s, []*session{s.neutralAdmin, nil}) }

// newRevocation returns an action that revokes some sessions of an account. The session that performs it is trusted.
// One action in five keeps what the revoked sessions have created, which makes the performing session responsible for
// it.
func (s *search) newRevocation(name string, by *session, sessions []*session) (*action, chat.Keep) {
	a := &action{name: name, actor: by, distrusted: filter(sessions, func(c *session) bool { return c != by })}
	a.details = a.distrusted
	if !s.oneIn(5) {
		return a, 0
	}
	a.name += " that keeps what was created"
	a.isKept = func(*secret) bool { return true }
	return a, chat.KeepAll
}

// recordKeptSecrets records that a session has chosen to keep the secrets that the revoked sessions knew.
func (s *search) recordKeptSecrets(a *action) *action {
	for _, x := range s.secrets {
		isKept := a.isKept != nil &&
			overlap(slices.Concat(x.holders, x.possibleHolders), slices.Concat(a.distrusted, a.suspected))
		if isKept && a.actor != nil && x.kind != device {
			x.possibleHolders = append(x.possibleHolders, a.actor)
		}
	}
	return a
}

func devicesOf(sessions []*session) (list []*secret) {
	for _, c := range sessions {
		list = append(list, c.device)
	}
	return list
}

// callerFor returns a session of the account itself, of the neutral administrator or of an operator (nil).
func (s *search) callerFor(u *user) *session {
	if s.oneIn(3) {
		return s.adminOrOperator()
	}
	return pick(s, s.liveSessions(u))
}

func (s *search) signOutOne() *action {
	lost := s.someSession(isPerson)
	if lost == nil {
		return nil
	}
	by := s.callerFor(lost.user)
	reach := []*session{lost}
	for _, c := range s.sessions { // sessions are ordered after those that could have started them
		if c != by && overlap(c.possibleOrigins, reach) {
			reach = append(reach, c)
		}
	}
	a, keep := s.newRevocation("signing out one device", by, reach)
	if !s.applyAs(by, chat.EndDevices{Name: lost.user.name, Device: lost.id, Keep: keep}) {
		return nil
	}
	a.revoked = []*secret{lost.device}
	if keep == 0 {
		a.revoked = devicesOf(reach)
	}
	hand := filter(s.sessions, func(c *session) bool { return c.personID == lost.personID })
	if !slices.ContainsFunc(hand, func(c *session) bool { return c != lost && c.device.works }) {
		a.distrusted = append(a.distrusted, hand...) // that person has no other session left, so distrust all their earlier ones too
	}
	a.suspected = filter(s.sessions, func(c *session) bool { return c.groupID == lost.groupID && c != by })
	return s.recordKeptSecrets(a)
}

func (s *search) signOutAll() *action {
	u := pick(s, filter(s.users, isPerson))
	if u == nil {
		return nil
	}
	by := s.callerFor(u)
	a, keep := s.newRevocation("signing out all devices", by, append(s.sessionsOf(u), s.placeholderSession(u)))
	if !s.applyAs(by, chat.EndDevices{Name: u.name, All: true, Keep: keep}) {
		return nil
	}
	a.revoked = devicesOf(a.distrusted)
	return s.recordKeptSecrets(a)
}

func (s *search) changePassword() *action {
	u := pick(s, filter(s.users, hasPassword))
	if u == nil {
		return nil
	}
	by := s.callerFor(u)
	a, keep := s.newRevocation("a new password", by, append(s.sessionsOf(u), s.placeholderSession(u)))
	var cmd chat.Command = chat.Passwd{CloseOthers: true, Keep: keep}
	if by == nil {
		cmd = chat.SetPassword{Name: u.name, Hash: "set by an operator", Keep: keep}
	} else if by.user != u {
		cmd = chat.ResetPassword{Name: u.name, Keep: keep}
	}
	if !s.applyAs(by, cmd) {
		return nil
	}
	a.revoked = devicesOf(a.distrusted)
	return s.recordKeptSecrets(a)
}

func (s *search) useResetLink() *action {
	u := pick(s, filter(s.users, hasPassword))
	hash := s.newHash()
	if u == nil || !s.applyAsOperator(chat.CreateReset{Name: u.name, Hash: hash, LifeNs: day}) {
		return nil
	}
	c := s.newSession(u)
	ev := s.proofOf(u)
	ev.Invite = hash
	s.applyWithEvidence(c, chat.UseReset{Name: u.name}, ev)
	a := &action{name: "a reset link", actor: c, distrusted: s.sessionsOf(u), leavesWebhooks: true}
	a.revoked = devicesOf(a.distrusted)
	a.isKept = func(x *secret) bool { return x.kind == scheduled } // the user is shown the scheduled messages, so they are kept
	s.addSession(c)
	return a
}

func (s *search) replaceToken() *action {
	bot := pick(s, filter(s.users, func(u *user) bool { return u.isBot }))
	by := s.someSession(func(u *user) bool { return isAdministrator(u) && !u.isBot })
	if bot == nil {
		return nil
	}
	a, keep := s.newRevocation("a new token", by, s.sessionsOf(bot))
	hash := s.newHash()
	if !s.applyAs(by, chat.SetBotToken{Name: bot.name, Hash: hash, Keep: keep}) {
		return nil
	}
	a.revoked = append(s.secretsOf(botToken, bot), devicesOf(a.distrusted)...)
	a.details = s.addBotToken(by, bot, hash)
	// Messages that were scheduled with an earlier token also depend on the bot's current token.
	for _, x := range s.secretsOf(scheduled, bot) {
		x.holders = x.holders[:1]
		x.parent = nil
		x.takenOverBy = append(x.takenOverBy, s.sessions[len(s.sessions)-1].token)
		x.possibleHolders = append(x.possibleHolders, s.sessions[len(s.sessions)-1].device.holders...)
	}
	return a
}

// currentSecret returns the current token of a random bot or webhook, or nil.
func (s *search) currentSecret(fits func(*secret) bool) *secret {
	return pick(s, filter(s.secrets, func(x *secret) bool {
		isProgram := x.kind == webhook || x.kind == botToken
		return isProgram && s.isCurrent(x) && fits(x)
	}))
}

// isCurrent reports whether a token has been neither replaced nor revoked.
func (s *search) isCurrent(token *secret) bool {
	found, _ := s.state.Bots().FindPost(token.hash, chat.PostKey{})
	return found.Code == chat.OK
}

func (s *search) takeOverWebhook() *action {
	x := s.currentSecret(func(x *secret) bool { return x.kind == webhook })
	by := s.someSession(isFullMember)
	var hash chat.InviteHash
	if s.oneIn(3) {
		hash = s.newHash()
	}
	if x == nil || !s.makeOwner(by, x.room) || !s.applyAs(by, chat.TakeHook{ID: chat.UID(x.id), Hash: hash}) {
		return nil
	}
	if hash != (chat.InviteHash{}) {
		return &action{name: "a new URL", actor: by, revoked: []*secret{x},
			details: s.addSecret(by, &secret{kind: webhook, hash: hash, id: x.id, room: x.room})}
	}
	x.possibleHolders = append(x.possibleHolders, by.device.holders...)
	x.possibleHolders = append(x.possibleHolders, by.device.possibleHolders...)
	if by.token != nil {
		x.takenOverBy = append(x.takenOverBy, by.token)
	}
	return &action{name: "a handover", actor: by, details: x, resumedSecret: x}
}

func (s *search) resumeIntegration() *action {
	x := s.currentSecret(func(x *secret) bool { return !x.works && (x.user == nil || x.user.rights&maySignIn != 0) })
	by := s.someSession(isPerson)
	if x == nil || !s.applyAs(by, chat.ResumeProgram{ID: chat.UID(x.id)}) {
		return nil
	}
	for _, other := range s.secrets {
		if by != nil && (other == x || other.descendsFrom(x)) &&
			hasSessionOf(slices.Concat(x.holders, x.possibleHolders), by.user) {
			other.possibleHolders = append(other.possibleHolders, by)
		}
	}
	return &action{name: "resuming it", actor: by, details: x, resumedSecret: x}
}

// newAccessGrant returns an action that lets a bot read more. Whoever has the bot's token must be allowed to read the
// same.
func (s *search) newAccessGrant(name string, what any, u *user) *action {
	a := &action{name: name, actor: s.neutralAdmin, details: what}
	for _, token := range s.secretsOf(botToken, u) {
		a.suspected = append(a.suspected, filter(token.holders, func(c *session) bool { return !isAdministrator(c.user) })...)
	}
	return a
}

func (s *search) addToRoom() *action {
	u := pick(s, s.users)
	cmd := chat.ChangeRoom{Op: chat.InviteMember, Room: pick(s, s.rooms), User: u.name}
	if !s.applyAs(s.neutralAdmin, cmd) {
		return nil
	}
	return s.newAccessGrant("joining a room", cmd, u)
}

func (s *search) writeToBot() *action {
	bot := pick(s, filter(s.users, func(u *user) bool { return u.isBot }))
	if bot == nil || !s.applyAs(s.neutralAdmin, chat.Send{To: bot.name, Body: "a secret"}) {
		return nil
	}
	return s.newAccessGrant("a DM to a bot", bot.name, bot)
}

func (s *search) removeFromRoom() *action {
	u := pick(s, s.users)
	by := s.neutralAdmin
	cmd := chat.ChangeRoom{Op: chat.RemoveMember, Room: pick(s, s.rooms), User: u.name}
	name := "a removal from a room"
	if own := pick(s, s.liveSessions(u)); own != nil && s.oneIn(4) {
		by = own
		cmd.Op = chat.LeaveRoom
		name = "leaving a room"
	} else if !isFullMember(u) {
		name = "a guest's removal from a room"
	}
	if !s.applyAs(by, cmd) {
		return nil
	}
	return &action{name: name, actor: by, details: cmd, isVoluntary: by != s.neutralAdmin}
}

func (s *search) changeRole() *action {
	u := pick(s, s.users)
	by := s.adminOrOperator()
	cmd := chat.SetRole{Name: u.name}
	name := "becoming a member"
	switch s.randIntn(4) {
	case 0:
		cmd.Admin = true
		name = "becoming an administrator"
	case 1:
		cmd.Guest = true
		cmd.Rooms = "#public,#one"
		name = "becoming a guest"
	}
	if (cmd.Guest && u.isBot) || !s.applyAs(by, cmd) {
		return nil
	}
	a := s.newAccessGrant(name, cmd, u)
	a.actor = by
	return a
}

func (s *search) suspend() *action {
	u := pick(s, filter(s.users, func(u *user) bool { return u.rights&maySignIn != 0 }))
	by := s.adminOrOperator()
	if u == nil || !s.applyAs(by, chat.Suspend{Name: u.name}) {
		return nil
	}
	return &action{name: "a suspension", actor: by, details: u.name, suspendedUser: u, revoked: devicesOf(s.sessionsOf(u))}
}

func (s *search) resumeUser() *action {
	u := pick(s, filter(s.users, func(u *user) bool { return u.rights != 0 && u.rights&maySignIn == 0 }))
	by := s.adminOrOperator()
	if u == nil || !s.applyAs(by, chat.Resume{Name: u.name}) {
		return nil
	}
	return &action{name: "the end of a suspension", actor: by, details: u.name, resumedUser: u}
}

func (s *search) removeUser() *action {
	u := pick(s, filter(s.users, isPerson))
	if u == nil {
		return nil
	}
	a := &action{name: "a deletion", departingUser: u}
	var cmd chat.Command = chat.DeleteUser{Name: u.name, UID: u.uid}
	if own := pick(s, s.liveSessions(u)); own != nil && s.oneIn(6) {
		cmd = chat.DeleteAccount{}
		a = &action{name: "deleting one's own account", actor: own, departingUser: u, isVoluntary: true}
	} else if !s.oneIn(5) {
		c := chat.Offboard{Name: u.name, UID: u.uid, To: s.neutralAdmin.user.name, KeepHooks: s.oneIn(5),
			KeepTokens: s.oneIn(5)}
		cmd = c
		a = &action{name: "an offboarding", actor: s.adminOrOperator(), departingUser: u, isKept: func(x *secret) bool {
			isByKeptBot := c.KeepTokens && x.parent != nil
			isKeptKind := (x.kind == webhook && c.KeepHooks) || (x.kind == botToken && c.KeepTokens)
			return hasSessionOf(x.holders, u) && (isByKeptBot || isKeptKind)
		}}
	}
	if !s.applyAs(a.actor, cmd) {
		return nil
	}
	a.details = cmd
	s.allowKeptWebhooks(a)
	return a
}

// allowKeptWebhooks records that an offboarded user is allowed to keep using some webhooks.
func (s *search) allowKeptWebhooks(a *action) {
	for _, x := range s.secretsOf(webhook, nil) {
		if a.isKept != nil && a.isKept(x) && (x.parent == nil || !s.isCurrent(x.parent)) {
			x.possibleHolders = append(x.possibleHolders, x.holders...)
			x.holders = filter(x.holders, func(c *session) bool { return c.user != a.departingUser })
			x.restrictions = nil
		}
	}
}

func (s *search) rejectAtProvider() *action {
	u := pick(s, filter(s.users, func(u *user) bool { return u.usesSSO && u.rights&maySignIn != 0 }))
	if u == nil {
		return nil
	}
	cmd := chat.RefreshFailed{Account: u.uid, TokenVersion: u.ssoToken, Failure: chat.TokenInvalid, Final: true}
	a := &action{name: "an unexplained SSO rejection", suspendedUser: u, leavesWebhooks: true, isVoluntary: true}
	if s.oneIn(4) {
		cmd.Failure = chat.TokenAccountDisabled
		a = &action{name: "a removal at the SSO provider", departingUser: u}
	}
	s.applyAsLeader(cmd)
	if s.out.Message == nil { // the account has no refresh token
		return nil
	}
	u.isRejected = true
	u.isUnconfirmed = a.departingUser == nil
	return a
}

// passUnconfirmedMax advances time by unconfirmed-max, after which users whom the identity provider has rejected lose
// their access.
func (s *search) passUnconfirmedMax() *action {
	s.stamp.Time += int64(unconfirmedMax)
	a := &action{name: "unconfirmed-max", revoked: s.secretsOf(singlePassword, nil), isVoluntary: true}
	for _, u := range s.users {
		if u.isUnconfirmed {
			u.isUnconfirmed = false
			a.suspendedUser = u
			a.isKept = func(x *secret) bool { return x.kind != webhook }
		}
	}
	return a
}
