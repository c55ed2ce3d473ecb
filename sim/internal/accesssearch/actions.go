package accesssearch

import (
	"slices"

	"parley/core/chat"
)

// The actions in this file end or restore access, or change who could use a secret.

func (s *search) changes() []func() *action {
	return []func() *action{s.approveDevice, s.usePasskey, s.createSinglePassword, s.signOutOne, s.signOutOne, s.signOutAll,
		s.changePassword, s.useResetLink, s.replaceToken, s.takeHook, s.resumeProgram, s.resumeProgram, s.addToRoom,
		s.removeFromRoom, s.removeFromRoom, s.writeToBot, s.changeRole, s.changeRole, s.suspend, s.resumeUser, s.depart,
		s.rejectAtProvider, s.wait}
}

// authority returns the bystander, or nil for an operator.
func (s *search) authority() *session { return pick(s, []*session{s.bystander, nil}) }

// distrust describes an action against some sessions of an account. The session that takes it is trusted. One action in
// five is routine and keeps what was created, and its device then answers for that.
func (s *search) distrust(name string, by *session, sessions []*session) (*action, chat.Keep) {
	a := &action{name: name, by: by, distrusted: filter(sessions, func(c *session) bool { return c != by })}
	a.what = a.distrusted
	if !s.oneIn(5) {
		return a, 0
	}
	a.name += " that keeps what was created"
	a.keeps = func(*secret) bool { return true }
	return a, chat.KeepAll
}

// noteKeeper records that a session has chosen to keep what the distrusted sessions knew.
func (s *search) noteKeeper(a *action) *action {
	for _, x := range s.secrets {
		isKept := a.keeps != nil && overlap(slices.Concat(x.holders, x.mayKnow), slices.Concat(a.distrusted, a.suspected))
		if isKept && a.by != nil && x.kind != device {
			x.mayKnow = append(x.mayKnow, a.by)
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

// callerFor returns a session of the account itself, the bystander or an operator.
func (s *search) callerFor(u *user) *session {
	if s.oneIn(3) {
		return s.authority()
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
	for _, c := range s.sessions { // a session comes after those that could have started it
		if c != by && overlap(c.from, reach) {
			reach = append(reach, c)
		}
	}
	a, keep := s.distrust("signing out one device", by, reach)
	if !s.do(by, chat.EndDevices{Name: lost.user.name, Device: lost.id, Keep: keep}) {
		return nil
	}
	a.ended = []*secret{lost.device}
	if keep == 0 {
		a.ended = devicesOf(reach)
	}
	hand := filter(s.sessions, func(c *session) bool { return c.hand == lost.hand })
	if !slices.ContainsFunc(hand, func(c *session) bool { return c != lost && c.device.works }) {
		a.distrusted = append(a.distrusted, hand...) // this was the last session of whoever had them all
	}
	a.suspected = filter(s.sessions, func(c *session) bool { return c.family == lost.family && c != by })
	return s.noteKeeper(a)
}

func (s *search) signOutAll() *action {
	u := pick(s, filter(s.users, isPerson))
	if u == nil {
		return nil
	}
	by := s.callerFor(u)
	a, keep := s.distrust("signing out all devices", by, append(s.sessionsOf(u), s.formerSession(u)))
	if !s.do(by, chat.EndDevices{Name: u.name, All: true, Keep: keep}) {
		return nil
	}
	a.ended = devicesOf(a.distrusted)
	return s.noteKeeper(a)
}

func (s *search) changePassword() *action {
	u := pick(s, filter(s.users, hasPassword))
	if u == nil {
		return nil
	}
	by := s.callerFor(u)
	a, keep := s.distrust("a new password", by, append(s.sessionsOf(u), s.formerSession(u)))
	var cmd chat.Command = chat.Passwd{CloseOthers: true, Keep: keep}
	if by == nil {
		cmd = chat.SetPassword{Name: u.name, Hash: "set by an operator", Keep: keep}
	} else if by.user != u {
		cmd = chat.ResetPassword{Name: u.name, Keep: keep}
	}
	if !s.do(by, cmd) {
		return nil
	}
	a.ended = devicesOf(a.distrusted)
	return s.noteKeeper(a)
}

func (s *search) useResetLink() *action {
	u := pick(s, filter(s.users, hasPassword))
	hash := s.newHash()
	if u == nil || !s.operate(chat.CreateReset{Name: u.name, Hash: hash, LifeNs: day}) {
		return nil
	}
	c := s.newSession(u)
	ev := s.proofOf(u)
	ev.Invite = hash
	s.doWith(c, chat.UseReset{Name: u.name}, ev)
	a := &action{name: "a reset link", by: c, distrusted: s.sessionsOf(u), sparesWebhooks: true}
	a.ended = devicesOf(a.distrusted)
	a.keeps = func(x *secret) bool { return x.kind == scheduled } // the user is shown them
	s.addSession(c)
	return a
}

func (s *search) replaceToken() *action {
	bot := pick(s, filter(s.users, func(u *user) bool { return u.isBot }))
	by := s.someSession(func(u *user) bool { return isAdministrator(u) && !u.isBot })
	if bot == nil {
		return nil
	}
	a, keep := s.distrust("a new token", by, s.sessionsOf(bot))
	hash := s.newHash()
	if !s.do(by, chat.SetBotToken{Name: bot.name, Hash: hash, Keep: keep}) {
		return nil
	}
	a.ended = append(s.secretsOf(botToken, bot), devicesOf(a.distrusted)...)
	a.what = s.receiveToken(by, bot, hash)
	// What an earlier token has scheduled depends on the bot's current token too.
	for _, x := range s.secretsOf(scheduled, bot) {
		x.holders = x.holders[:1]
		x.parent = nil
		x.takenBy = append(x.takenBy, s.sessions[len(s.sessions)-1].token)
		x.mayKnow = append(x.mayKnow, s.sessions[len(s.sessions)-1].device.holders...)
	}
	return a
}

// currentSecret returns the newest secret of a random bot or webhook, or nil.
func (s *search) currentSecret(fits func(*secret) bool) *secret {
	return pick(s, filter(s.secrets, func(x *secret) bool {
		isProgram := x.kind == webhook || x.kind == botToken
		return isProgram && s.isCurrent(x) && fits(x)
	}))
}

// isCurrent reports whether a token has been neither replaced nor revoked.
func (s *search) isCurrent(token *secret) bool {
	found, _ := s.state.FindPost(token.hash, chat.PostKey{})
	return found.Code == chat.OK
}

func (s *search) takeHook() *action {
	x := s.currentSecret(func(x *secret) bool { return x.kind == webhook })
	by := s.someSession(isNoGuest)
	var hash chat.InviteHash
	if s.oneIn(3) {
		hash = s.newHash()
	}
	if x == nil || !s.makeOwner(by, x.room) || !s.do(by, chat.TakeHook{ID: chat.UID(x.id), Hash: hash}) {
		return nil
	}
	if hash != (chat.InviteHash{}) {
		return &action{name: "a new URL", by: by, ended: []*secret{x},
			what: s.receive(by, &secret{kind: webhook, hash: hash, id: x.id, room: x.room})}
	}
	x.mayKnow = append(x.mayKnow, by.device.holders...)
	x.mayKnow = append(x.mayKnow, by.device.mayKnow...)
	if by.token != nil {
		x.takenBy = append(x.takenBy, by.token)
	}
	return &action{name: "a handover", by: by, what: x, resumes: x}
}

func (s *search) resumeProgram() *action {
	x := s.currentSecret(func(x *secret) bool { return !x.works && (x.user == nil || x.user.rights&mayEnter != 0) })
	by := s.someSession(isPerson)
	if x == nil || !s.do(by, chat.ResumeProgram{ID: chat.UID(x.id)}) {
		return nil
	}
	for _, other := range s.secrets {
		if by != nil && (other == x || other.descendsFrom(x)) && includes(slices.Concat(x.holders, x.mayKnow), by.user) {
			other.mayKnow = append(other.mayKnow, by)
		}
	}
	return &action{name: "resuming it", by: by, what: x, resumes: x}
}

// afterGain describes an action that lets a bot read more. Whoever has its token must be able to read that too.
func (s *search) afterGain(name string, what any, u *user) *action {
	a := &action{name: name, by: s.bystander, what: what}
	for _, token := range s.secretsOf(botToken, u) {
		a.suspected = append(a.suspected, filter(token.holders, func(c *session) bool { return !isAdministrator(c.user) })...)
	}
	return a
}

func (s *search) addToRoom() *action {
	u := pick(s, s.users)
	cmd := chat.ChangeRoom{Op: chat.InviteMember, Room: pick(s, s.rooms), User: u.name}
	if !s.do(s.bystander, cmd) {
		return nil
	}
	return s.afterGain("joining a room", cmd, u)
}

func (s *search) writeToBot() *action {
	bot := pick(s, filter(s.users, func(u *user) bool { return u.isBot }))
	if bot == nil || !s.do(s.bystander, chat.Send{To: bot.name, Body: "a secret"}) {
		return nil
	}
	return s.afterGain("a DM to a bot", bot.name, bot)
}

func (s *search) removeFromRoom() *action {
	u := pick(s, s.users)
	by := s.bystander
	cmd := chat.ChangeRoom{Op: chat.RemoveMember, Room: pick(s, s.rooms), User: u.name}
	name := "a removal from a room"
	if own := pick(s, s.liveSessions(u)); own != nil && s.oneIn(4) {
		by = own
		cmd.Op = chat.LeaveRoom
		name = "leaving a room"
	} else if !isNoGuest(u) {
		name = "a guest's removal from a room"
	}
	if !s.do(by, cmd) {
		return nil
	}
	return &action{name: name, by: by, what: cmd, isVoluntary: by != s.bystander}
}

func (s *search) changeRole() *action {
	u := pick(s, s.users)
	by := s.authority()
	cmd := chat.SetRole{Name: u.name}
	name := "becoming a member"
	switch s.upTo(4) {
	case 0:
		cmd.Admin = true
		name = "becoming an administrator"
	case 1:
		cmd.Guest = true
		cmd.Rooms = "#public,#one"
		name = "becoming a guest"
	}
	if (cmd.Guest && u.isBot) || !s.do(by, cmd) {
		return nil
	}
	a := s.afterGain(name, cmd, u)
	a.by = by
	return a
}

func (s *search) suspend() *action {
	u := pick(s, filter(s.users, func(u *user) bool { return u.rights&mayEnter != 0 }))
	by := s.authority()
	if u == nil || !s.do(by, chat.Suspend{Name: u.name}) {
		return nil
	}
	return &action{name: "a suspension", by: by, what: u.name, pauses: u, ended: devicesOf(s.sessionsOf(u))}
}

func (s *search) resumeUser() *action {
	u := pick(s, filter(s.users, func(u *user) bool { return u.rights != 0 && u.rights&mayEnter == 0 }))
	by := s.authority()
	if u == nil || !s.do(by, chat.Resume{Name: u.name}) {
		return nil
	}
	return &action{name: "the end of a suspension", by: by, what: u.name, restores: u}
}

func (s *search) depart() *action {
	u := pick(s, filter(s.users, isPerson))
	if u == nil {
		return nil
	}
	a := &action{name: "a deletion", leaver: u}
	var cmd chat.Command = chat.DeleteUser{Name: u.name, UID: u.uid}
	if own := pick(s, s.liveSessions(u)); own != nil && s.oneIn(6) {
		cmd = chat.DeleteAccount{}
		a = &action{name: "deleting one's own account", by: own, leaver: u, isVoluntary: true}
	} else if !s.oneIn(5) {
		c := chat.Offboard{Name: u.name, UID: u.uid, To: s.bystander.user.name, KeepHooks: s.oneIn(5), KeepTokens: s.oneIn(5)}
		cmd = c
		a = &action{name: "an offboarding", by: s.authority(), leaver: u, keeps: func(x *secret) bool {
			isByKeptBot := c.KeepTokens && x.parent != nil
			isKeptKind := (x.kind == webhook && c.KeepHooks) || (x.kind == botToken && c.KeepTokens)
			return includes(x.holders, u) && (isByKeptBot || isKeptKind)
		}}
	}
	if !s.do(a.by, cmd) {
		return nil
	}
	a.what = cmd
	s.forgetKept(a)
	return a
}

// forgetKept records that a leaver is allowed to keep some webhooks.
func (s *search) forgetKept(a *action) {
	for _, x := range s.secretsOf(webhook, nil) {
		if a.keeps != nil && a.keeps(x) && (x.parent == nil || !s.isCurrent(x.parent)) {
			x.mayKnow = append(x.mayKnow, x.holders...)
			x.holders = filter(x.holders, func(c *session) bool { return c.user != a.leaver })
			x.bans = nil
		}
	}
}

func (s *search) rejectAtProvider() *action {
	u := pick(s, filter(s.users, func(u *user) bool { return u.usesSSO && u.rights&mayEnter != 0 }))
	if u == nil {
		return nil
	}
	cmd := chat.RefreshFailed{Account: u.uid, TokenVersion: u.ssoToken, Failure: chat.TokenInvalid, Final: true}
	a := &action{name: "an unexplained SSO rejection", pauses: u, sparesWebhooks: true, isVoluntary: true}
	if s.oneIn(4) {
		cmd.Failure = chat.TokenAccountDisabled
		a = &action{name: "a removal at the SSO provider", leaver: u}
	}
	s.internal(cmd)
	if s.out.Message == nil { // the account has no refresh token
		return nil
	}
	u.isRejected = true
	u.isInDoubt = a.leaver == nil
	return a
}

// wait lets unconfirmed-max pass, which ends the benefit of the doubt.
func (s *search) wait() *action {
	s.at.Time += int64(unconfirmedMax)
	a := &action{name: "unconfirmed-max", ended: s.secretsOf(singlePassword, nil), isVoluntary: true}
	for _, u := range s.users {
		if u.isInDoubt {
			u.isInDoubt = false
			a.pauses = u
			a.keeps = func(x *secret) bool { return x.kind != webhook }
		}
	}
	return a
}
