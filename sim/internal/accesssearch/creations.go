package accesssearch

import (
	"slices"

	"parley/core/chat"
)

// The actions in this file create sessions and secrets, and end nobody's access.

func (s *search) creations() []func() *action {
	return []func() *action{s.signIn, s.signIn, s.signOut, s.addPasskey, s.addAddress, s.createHook, s.createHook,
		s.createBot, s.createBot, s.createInvite, s.createInvite, s.createReset, s.schedule}
}

const maxSessions = 5 // per account, so that none is evicted

func (s *search) liveSessions(u *user) []*session {
	return filter(s.sessions, func(c *session) bool { return c.device.works && (u == nil || c.user == u) })
}

// sessionsOf includes the sessions that have ended.
func (s *search) sessionsOf(u *user) []*session {
	return filter(s.sessions, func(c *session) bool { return c.user == u })
}

func (s *search) someSession(fits func(*user) bool) *session {
	return pick(s, filter(s.liveSessions(nil), func(c *session) bool { return fits(c.user) }))
}

func isPerson(u *user) bool        { return !u.isBot && u.rights != 0 }
func hasPassword(u *user) bool     { return isPerson(u) && !u.usesSSO }
func isAdministrator(u *user) bool { return u.rights&isAdmin != 0 }
func isNoGuest(u *user) bool       { return u.rights&isMember != 0 }

func (s *search) secretsOf(k kind, u *user) []*secret {
	return filter(s.secrets, func(x *secret) bool { return x.kind == k && (u == nil || x.user == u) })
}

// receive records that a session, or an operator if it is nil, has a new secret. Whoever operates a bot has it too.
func (s *search) receive(by *session, x *secret) *secret {
	if by != nil {
		x.holders = []*session{by}
		x.parent = by.token
	}
	if x.parent != nil {
		x.holders = append(x.holders, x.parent.holders...)
		x.mayKnow = slices.Clone(x.parent.mayKnow)
	}
	x.isTainted = true // until it has worked and stopped
	s.secrets = append(s.secrets, x)
	return x
}

func (s *search) addSession(c *session) {
	c.device = s.receive(c, &secret{kind: device, user: c.user})
	if c.user.isBot {
		c.device.kind = botDevice
	}
	copy(c.device.hash[:], c.id[:])
	s.sessions = append(s.sessions, c)
}

func (s *search) signIn() *action {
	u := pick(s, filter(s.users, isPerson))
	if u == nil || len(s.liveSessions(u)) >= maxSessions {
		return nil
	}
	c := s.newSession(u)
	var cmd chat.Command = chat.Login{Name: u.name}
	if u.usesSSO {
		cmd = chat.SignIn{}
	}
	if !s.doWith(c, cmd, s.proofOf(u)) {
		return nil
	}
	s.addSession(c)
	a := &action{name: "a sign-in", by: c}
	if u.isRejected {
		a.restores = u
	}
	u.isRejected = false
	u.isInDoubt = false
	return a
}

func (s *search) signOut() *action {
	c := s.someSession(isPerson)
	if c == nil || !s.do(c, chat.Logout{}) {
		return nil
	}
	return &action{name: "a device signing itself out", by: c, ended: []*secret{c.device}}
}

func (s *search) reauthenticate(c *session) bool {
	return c != nil && s.doWith(c, chat.Prove{}, s.proofOf(c.user))
}

// connect records that one session could have started another.
func (s *search) connect(from, to *session) {
	to.from = append(to.from, from)
	s.joinFamilies(from, to)
}

func (s *search) joinFamilies(a, b *session) {
	old := b.family
	for _, c := range append(slices.Clone(s.sessions), b) {
		if c.family == old {
			c.family = a.family
		}
	}
}

func (s *search) approveDevice() *action {
	by := s.someSession(isPerson)
	if !s.reauthenticate(by) || len(s.liveSessions(by.user)) >= maxSessions {
		return nil
	}
	c := s.newSession(by.user)
	token := chat.Token(s.newHash())
	s.do(by, chat.ApproveDevice{Code: chat.ApprovalCodeOf(token)})
	if !s.doWith(c, chat.SignIn{Token: token}, chat.Evidence{Proof: &chat.Proof{Way: chat.ByApproval}}) {
		return nil
	}
	c.hand = by.hand
	s.connect(by, c)
	s.addSession(c)
	return &action{name: "an approval", by: by, what: c}
}

func (s *search) createSinglePassword() *action {
	by := s.someSession(isPerson)
	hash := s.newHash()
	if !s.reauthenticate(by) || !s.do(by, chat.CreateSinglePassword{Hash: hash}) {
		return nil
	}
	a := &action{name: "a new single-use password", by: by, ended: s.secretsOf(singlePassword, by.user)}
	a.what = s.receive(by, &secret{kind: singlePassword, hash: hash, user: by.user})
	return a
}

func (s *search) addPasskey() *action {
	by := s.someSession(hasPassword)
	if !s.reauthenticate(by) {
		return nil
	}
	hash := s.newHash()
	key := chat.Passkey{Credential: string(hash[:]), Key: "key", Host: "example.org", Name: "key"}
	proof := &chat.Proof{Way: chat.ByNewFactor, Challenge: s.at.Index, Factor: chat.NewFactor{Passkey: key}}
	if !s.doWith(by, chat.AddFactor{}, chat.Evidence{Proof: proof}) {
		return nil
	}
	return &action{name: "a new passkey", by: by,
		what: s.receive(by, &secret{kind: passkey, hash: hash, id: s.at.Index, user: by.user})}
}

func (s *search) usePasskey() *action {
	x := pick(s, filter(s.secretsOf(passkey, nil), func(x *secret) bool { return x.works }))
	if x == nil || len(s.liveSessions(x.user)) >= maxSessions {
		return nil
	}
	c := s.newSession(x.user)
	proof := &chat.Proof{Way: chat.ByPasskey, Account: x.user.uid, Version: x.id, Challenge: s.at.Index}
	if !s.doWith(c, chat.SignIn{}, chat.Evidence{Proof: proof}) {
		return nil
	}
	for _, holder := range x.holders {
		s.connect(holder, c)
	}
	for _, other := range x.mayKnow {
		s.joinFamilies(other, c)
	}
	x.holders = append(x.holders, c)
	s.addSession(c)
	return &action{name: "a sign-in with a passkey", by: c, what: x}
}

func (s *search) newLink() chat.MailLink { return chat.MailLink{Seed: s.newHash(), Hash: s.newHash()} }

func (s *search) addAddress() *action {
	by := s.someSession(hasPassword)
	link := s.newLink()
	if !s.reauthenticate(by) || !s.do(by, chat.SetEmail{Address: addressOf(link.Hash), Link: link}) {
		return nil
	}
	s.do(by, chat.ConfirmEmail{Hash: link.Hash})
	a := &action{name: "a new address", by: by, ended: s.secretsOf(address, by.user)}
	a.what = s.receive(by, &secret{kind: address, hash: link.Hash, user: by.user})
	return a
}

// makeOwner makes a member of a room one of its owners, and reports whether that succeeded.
func (s *search) makeOwner(c *session, room int) bool {
	return c != nil &&
		s.do(s.bystander, chat.ChangeRoom{Op: chat.SetMemberRole, Room: s.rooms[room], User: c.user.name, Owner: true})
}

func (s *search) createHook() *action {
	by := s.someSession(isNoGuest)
	x := &secret{kind: webhook, hash: s.newHash(), room: s.upTo(len(s.rooms))}
	if !s.makeOwner(by, x.room) || !s.do(by, chat.CreateHook{Room: s.rooms[x.room], Name: "alerts", Hash: x.hash}) {
		return nil
	}
	x.id = uint64(s.out.Result.UID)
	return &action{name: "a new webhook", by: by, what: s.receive(by, x)}
}

// createBot creates a bot, which may be in a room or be an administrator, and signs it in.
func (s *search) createBot() *action {
	by := s.someSession(isAdministrator)
	hash := s.newHash()
	bot := &user{name: "bot" + addressOf(hash)[13:17], isBot: true}
	if by == nil || !s.do(by, chat.CreateBot{Name: bot.name, Hash: hash}) {
		return nil
	}
	bot.uid = s.out.Result.UID
	s.users = append(s.users, bot)
	s.do(s.bystander, chat.ChangeRoom{Op: chat.InviteMember, Room: pick(s, s.rooms), User: bot.name})
	s.operate(chat.SetRole{Name: bot.name, Admin: s.oneIn(3)})
	return &action{name: "a new bot", by: by, what: s.receiveToken(by, bot, hash)}
}

func (s *search) receiveToken(by *session, bot *user, hash chat.InviteHash) *secret {
	c := s.newSession(bot)
	c.token = s.receive(by, &secret{kind: botToken, hash: hash, id: uint64(bot.uid), user: bot})
	s.doWith(c, chat.Login{Name: bot.name}, chat.Evidence{})
	s.addSession(c)
	return c.token
}

// createInvite creates an invite. Unless it is emailed, the inviter passes it to someone who could be given it.
func (s *search) createInvite() *action {
	by := s.someSession(isAdministrator)
	if by == nil {
		return nil
	}
	link := s.newLink()
	x := &secret{kind: invite, hash: link.Hash, user: by.user, isEmailed: s.oneIn(4)}
	c := chat.CreateInvite{Hash: x.hash, Uses: pick(s, []uint64{1, 5}), LifeNs: 7 * day, Guest: s.oneIn(2),
		Rooms: pick(s, s.rooms).Name}
	c.Admin = !c.Guest && s.oneIn(3)
	var cmd chat.Command = c
	if x.isEmailed {
		cmd = chat.MailInvite{Address: addressOf(x.hash), Link: link, LifeNs: c.LifeNs, Guest: c.Guest, Admin: c.Admin, Rooms: c.Rooms}
	}
	if !s.do(by, cmd) {
		return nil
	}
	s.receive(by, x)
	if to := pick(s, filter(s.users, isPerson)); to != nil && !x.isEmailed && (c.Guest || isNoGuest(to)) {
		x.holders = append(x.holders, s.newSession(to)) // the person knows it, whichever device they use
	}
	return &action{name: "a new invite", by: by, what: []any{x, cmd}}
}

func (s *search) createReset() *action {
	by := s.someSession(isAdministrator)
	target := pick(s, filter(s.users, hasPassword))
	hash := s.newHash()
	if by == nil || target == nil || !s.do(by, chat.CreateReset{Name: target.name, Hash: hash, LifeNs: 7 * day}) {
		return nil
	}
	a := &action{name: "a new reset link", by: by, ended: s.secretsOf(resetLink, target)}
	a.what = s.receive(by, &secret{kind: resetLink, hash: hash, user: target})
	return a
}

func (s *search) schedule() *action {
	by := s.someSession(isNoGuest)
	due := s.at.Date + 300*day/1e6
	if by == nil || !s.do(by, chat.Schedule{Kind: chat.ScheduledMessage, To: by.user.name, Due: due, Body: "later"}) {
		return nil
	}
	return &action{name: "a scheduled message", by: by,
		what: s.receive(by, &secret{kind: scheduled, hash: s.newHash(), id: s.at.Index, due: due, user: by.user})}
}

// upgrade raises the feature level. The state can't know which of an account's devices created the earlier secrets.
func (s *search) upgrade(level uint8) *action {
	s.raise(level)
	for _, x := range s.secrets {
		for _, c := range x.holders {
			if x.kind != device && !c.user.isBot {
				x.mayKnow = append(x.mayKnow, s.sessionsOf(c.user)...)
				x.mayKnow = append(x.mayKnow, s.formerSession(c.user))
			}
		}
	}
	return &action{name: "an upgrade"}
}

// formerSession returns a session that stands for any that an account may have had before.
func (s *search) formerSession(u *user) *session {
	c := s.newSession(u)
	c.device = &secret{kind: device}
	s.sessions = append(s.sessions, c)
	return c
}
