package chatmodel

import "parley/core/chat"

// What workloads ask, to choose a way in that should work.

// Ways lists the ways by which an account can prove itself, the most usual first. The account may be nil.
func (m *Model) Ways(a *Account) []chat.Way {
	if m.Subject(a) != "" {
		return []chat.Way{chat.ByProvider}
	}
	if a == nil || !a.hasFactors(Now) {
		return []chat.Way{chat.ByPassword}
	}
	own := a.Factors()
	ways := append(when(own.App.ID != 0, []chat.Way{chat.ByCode}),
		when(len(own.Passkeys) > 0, []chat.Way{chat.ByPasskey})...)
	return append(ways, when(len(own.Recovery) > 0, []chat.Way{chat.ByRecoveryCode})...)
}

// AccountFor is the account that a command of a device is about, or nil.
func (m *Model) AccountFor(id chat.DeviceID, cmd chat.Command) *Account {
	switch c := cmd.(type) {
	case chat.Signup, chat.ResetPassword:
		return nil
	case chat.Login:
		return m.Named(c.Name, Now)
	case chat.SignIn:
		return m.Named(c.Name, Now)
	case chat.UseReset:
		return m.Named(c.Name, Now)
	}
	if d := m.Device(id); d != nil {
		return d.Account
	}
	return nil
}

// NeedsNoPassword says that a sign-in should work, and is to be preferred to a login.
func (m *Model) NeedsNoPassword(c chat.SignIn) bool {
	a := m.Named(c.Name, Now)
	return m.UsualWay(a, c, false) != chat.ByPassword && !m.singlePasswordWorks(a)
}

// UsualWay returns the way that a command should take. If none can work, it is one that the log refuses: a client that
// is refused before the log would try for ever. With recovers it prefers a recovery code.
func (m *Model) UsualWay(a *Account, cmd chat.Command, recovers bool) chat.Way {
	if a == nil {
		return chat.ByPassword
	}
	ways := m.Ways(a)
	way := ways[when(recovers, len(ways)-1)]
	switch c := cmd.(type) {
	case chat.AddFactor:
		return chat.ByNewFactor
	case chat.LinkProvider:
		return chat.ByProvider
	case chat.Passwd, chat.DeleteAccount:
		way = chat.ByPassword
	case chat.UseReset:
		return ways[when(way != chat.ByCode, len(ways)-1)]
	case chat.Login:
		if m.singlePasswordWorks(a) {
			return chat.BySinglePassword
		}
	case chat.SignIn:
		switch {
		case m.grantor(c.Name, chat.ByApproval, ApprovalHash(c.Token[:])) != nil:
			return chat.ByApproval
		case m.hasGrant(a, chat.ByRescue):
			return chat.ByRescue
		}
		return when(ways[0] != chat.ByCode, ways[0])
	}
	if a.noPassword.now() && way != chat.ByProvider && way != chat.ByPasskey {
		return chat.ByFreshProof
	}
	return way
}

// singlePasswordWorks is false for one that was made before the account got a second factor or a link.
func (m *Model) singlePasswordWorks(a *Account) bool {
	return m.hasGrant(a, chat.BySinglePassword) && m.refuseWay(a, a.grants[chat.BySinglePassword].proof.way) == chat.OK
}
