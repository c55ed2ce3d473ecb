package accesssearch

import (
	"slices"

	"parley/core/chat"
)

// The actions in this file create sessions and secrets, and revoke nothing.

func (s *search) creatingActions() []func() *action {
	return []func() *action{s.signIn, s.signIn, s.signOut, s.addPasskey, s.addAddress, s.createWebhook, s.createWebhook,
		s.createBot, s.createBot, s.createInvite, s.createInvite, s.createReset, s.schedule}
}

const maxSessions = 5 // per account, so that none is evicted

func (s *search) liveSessions(u *user) []*session {
	return filter(s.sessions, func(c *session) bool { return c.device.works && (u == nil || c.user == u) })
}

// sessionsOf returns all sessions of a user, including those that have ended.
func (s *search) sessionsOf(u *user) []*session {
	return filter(s.sessions, func(c *session) bool { return c.user == u })
}

func (s *search) someSession(fits func(*user) bool) *session {
	return pick(s, filter(s.liveSessions(nil), func(c *session) bool { return fits(c.user) }))
}

func isPerson(u *user) bool        { return !u.isBot && u.rights != 0 }
func hasPassword(u *user) bool     { return isPerson(u) && !u.usesSSO }
func isAdministrator(u *user) bool { return u.rights&isAdmin != 0 }
func isFullMember(u *user) bool    { return u.rights&isMember != 0 }

func (s *search) secretsOf(k secretKind, u *user) []*secret {
	return filter(s.secrets, func(x *secret) bool { return x.kind == k && (u == nil || x.user == u) })
}

// addSecret records that a session, or an operator if it is nil, has a new secret. Whoever operates a bot has it too.
func (s *search) addSecret(by *session, x *secret) *secret {
	if by != nil {
		x.holders = []*session{by}
		x.parent = by.token
	}
	if x.parent != nil {
		x.holders = append(x.holders, x.parent.holders...)
		x.possibleHolders = slices.Clone(x.parent.possibleHolders)
	}
	x.isSuspectedAgain = true // cleared when the secret first stops working
	s.secrets = append(s.secrets, x)
	return x
}

func (s *search) addSession(c *session) {
	c.device = s.addSecret(c, &secret{kind: device, user: c.user})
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
	if !s.applyWithEvidence(c, cmd, s.proofOf(u)) {
		return nil
	}
	s.addSession(c)
	a := &action{name: "a sign-in", actor: c}
	if u.isRejected {
		a.resumedUser = u
	}
	u.isRejected = false
	u.isUnconfirmed = false
	return a
}

func (s *search) signOut() *action {
	c := s.someSession(isPerson)
	if c == nil || !s.applyAs(c, chat.Logout{}) {
		return nil
	}
	return &action{name: "a device signing itself out", actor: c, revoked: []*secret{c.device}}
}

func (s *search) reauthenticate(c *session) bool {
	return c != nil && s.applyWithEvidence(c, chat.Prove{}, s.proofOf(c.user))
}

// recordOrigin records that one session could have started another.
func (s *search) recordOrigin(from, to *session) {
	to.possibleOrigins = append(to.possibleOrigins, from)
	s.mergeSessionGroups(from, to)
}

func (s *search) mergeSessionGroups(a, b *session) {
	old := b.groupID
	for _, c := range append(slices.Clone(s.sessions), b) {
		if c.groupID == old {
			c.groupID = a.groupID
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
	s.applyAs(by, chat.ApproveDevice{Code: chat.ApprovalCodeOf(token)})
	if !s.applyWithEvidence(c, chat.SignIn{Token: token}, chat.Evidence{Proof: &chat.Proof{Way: chat.ByApproval}}) {
		return nil
	}
	c.personID = by.personID
	s.recordOrigin(by, c)
	s.addSession(c)
	return &action{name: "an approval", actor: by, details: c}
}

func (s *search) createSinglePassword() *action {
	by := s.someSession(isPerson)
	hash := s.newHash()
	if !s.reauthenticate(by) || !s.applyAs(by, chat.CreateSinglePassword{Hash: hash}) {
		return nil
	}
	a := &action{name: "a new single-use password", actor: by, revoked: s.secretsOf(singlePassword, by.user)}
	a.details = s.addSecret(by, &secret{kind: singlePassword, hash: hash, user: by.user})
	return a
}

func (s *search) addPasskey() *action {
	by := s.someSession(hasPassword)
	if !s.reauthenticate(by) {
		return nil
	}
	hash := s.newHash()
	key := chat.Passkey{Credential: string(hash[:]), Key: "key", Host: "example.org", Name: "key"}
	proof := &chat.Proof{Way: chat.ByNewFactor, Challenge: s.stamp.Index, Factor: chat.NewFactor{Passkey: key}}
	if !s.applyWithEvidence(by, chat.AddFactor{}, chat.Evidence{Proof: proof}) {
		return nil
	}
	return &action{name: "a new passkey", actor: by,
		details: s.addSecret(by, &secret{kind: passkey, hash: hash, id: s.stamp.Index, user: by.user})}
}

func (s *search) usePasskey() *action {
	x := pick(s, filter(s.secretsOf(passkey, nil), func(x *secret) bool { return x.works }))
	if x == nil || len(s.liveSessions(x.user)) >= maxSessions {
		return nil
	}
	c := s.newSession(x.user)
	proof := &chat.Proof{Way: chat.ByPasskey, Account: x.user.uid, Version: x.id, Challenge: s.stamp.Index}
	if !s.applyWithEvidence(c, chat.SignIn{}, chat.Evidence{Proof: proof}) {
		return nil
	}
	for _, holder := range x.holders {
		s.recordOrigin(holder, c)
	}
	for _, other := range x.possibleHolders {
		s.mergeSessionGroups(other, c)
	}
	x.holders = append(x.holders, c)
	s.addSession(c)
	return &action{name: "a sign-in with a passkey", actor: c, details: x}
}

func (s *search) newLink() chat.MailLink { return chat.MailLink{Seed: s.newHash(), Hash: s.newHash()} }

func (s *search) addAddress() *action {
	by := s.someSession(hasPassword)
	link := s.newLink()
	if !s.reauthenticate(by) || !s.applyAs(by, chat.SetEmail{Address: addressOf(link.Hash), Link: link}) {
		return nil
	}
	s.applyAs(by, chat.ConfirmEmail{Hash: link.Hash})
	a := &action{name: "a new address", actor: by, revoked: s.secretsOf(address, by.user)}
	a.details = s.addSecret(by, &secret{kind: address, hash: link.Hash, user: by.user})
	return a
}

// makeOwner makes a member of a room one of its owners, and reports whether that succeeded.
func (s *search) makeOwner(c *session, room int) bool {
	return c != nil &&
		s.applyAs(s.neutralAdmin,
			chat.ChangeRoom{Op: chat.SetMemberRole, Room: s.rooms[room], User: c.user.name, Owner: true})
}

func (s *search) createWebhook() *action {
	by := s.someSession(isFullMember)
	x := &secret{kind: webhook, hash: s.newHash(), room: s.randIntn(len(s.rooms))}
	if !s.makeOwner(by, x.room) || !s.applyAs(by, chat.CreateHook{Room: s.rooms[x.room], Name: "alerts", Hash: x.hash}) {
		return nil
	}
	x.id = uint64(s.out.Result.UID)
	return &action{name: "a new webhook", actor: by, details: s.addSecret(by, x)}
}

// createBot creates a bot, which may be in a room or be an administrator, and signs it in.
func (s *search) createBot() *action {
	by := s.someSession(isAdministrator)
	hash := s.newHash()
	bot := &user{name: "bot" + addressOf(hash)[13:17], isBot: true}
	if by == nil || !s.applyAs(by, chat.CreateBot{Name: bot.name, Hash: hash}) {
		return nil
	}
	bot.uid = s.out.Result.UID
	s.users = append(s.users, bot)
	s.applyAs(s.neutralAdmin, chat.ChangeRoom{Op: chat.InviteMember, Room: pick(s, s.rooms), User: bot.name})
	s.applyAsOperator(chat.SetRole{Name: bot.name, Admin: s.oneIn(3)})
	return &action{name: "a new bot", actor: by, details: s.addBotToken(by, bot, hash)}
}

func (s *search) addBotToken(by *session, bot *user, hash chat.InviteHash) *secret {
	c := s.newSession(bot)
	c.token = s.addSecret(by, &secret{kind: botToken, hash: hash, id: uint64(bot.uid), user: bot})
	s.applyWithEvidence(c, chat.Login{Name: bot.name}, chat.Evidence{})
	s.addSession(c)
	return c.token
}

// createInvite creates an invite. Unless it is emailed, the inviter passes it to a random user whose role allows that.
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
	if !s.applyAs(by, cmd) {
		return nil
	}
	s.addSecret(by, x)
	if to := pick(s, filter(s.users, isPerson)); to != nil && !x.isEmailed && (c.Guest || isFullMember(to)) {
		x.holders = append(x.holders, s.newSession(to)) // the user knows the invite, whichever device they use
	}
	return &action{name: "a new invite", actor: by, details: []any{x, cmd}}
}

func (s *search) createReset() *action {
	by := s.someSession(isAdministrator)
	target := pick(s, filter(s.users, hasPassword))
	hash := s.newHash()
	if by == nil || target == nil || !s.applyAs(by, chat.CreateReset{Name: target.name, Hash: hash, LifeNs: 7 * day}) {
		return nil
	}
	a := &action{name: "a new reset link", actor: by, revoked: s.secretsOf(resetLink, target)}
	a.details = s.addSecret(by, &secret{kind: resetLink, hash: hash, user: target})
	return a
}

func (s *search) schedule() *action {
	by := s.someSession(isFullMember)
	due := s.stamp.Date + 300*day/1e6
	if by == nil || !s.applyAs(by, chat.Schedule{Kind: chat.ScheduledMessage, To: by.user.name, Due: due, Body: "later"}) {
		return nil
	}
	return &action{name: "a scheduled message", actor: by,
		details: s.addSecret(by, &secret{kind: scheduled, hash: s.newHash(), id: s.stamp.Index, due: due, user: by.user})}
}

// upgrade raises the feature level. The state can't know which of an account's devices created the earlier secrets.
func (s *search) upgrade(level uint8) *action {
	s.raiseLevel(level)
	for _, x := range s.secrets {
		for _, c := range x.holders {
			if x.kind != device && !c.user.isBot {
				x.possibleHolders = append(x.possibleHolders, s.sessionsOf(c.user)...)
				x.possibleHolders = append(x.possibleHolders, s.placeholderSession(c.user))
			}
		}
	}
	return &action{name: "an upgrade"}
}

// placeholderSession returns a session that represents any session that the account may have had earlier.
func (s *search) placeholderSession(u *user) *session {
	c := s.newSession(u)
	c.device = &secret{kind: device}
	s.sessions = append(s.sessions, c)
	return c
}
