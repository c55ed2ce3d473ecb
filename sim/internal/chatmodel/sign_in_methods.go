package chatmodel

import "parley/core/chat"

// This file helps workloads to choose an authentication method that should succeed.

// AuthMethods returns the authentication methods that an account can use, the most common first. a may be nil.
func (m *Model) AuthMethods(a *Account) []chat.Way {
	if m.Subject(a) != "" {
		return []chat.Way{chat.ByProvider}
	}
	if a == nil || !a.hasFactors(Now) {
		return []chat.Way{chat.ByPassword}
	}
	own := a.Factors()
	ways := append(valueIf(own.App.ID != 0, []chat.Way{chat.ByCode}),
		valueIf(len(own.Passkeys) > 0, []chat.Way{chat.ByPasskey})...)
	return append(ways, valueIf(len(own.Recovery) > 0 || len(ways) == 0, []chat.Way{chat.ByRecoveryCode})...)
}

// AccountFor returns the account that a device's command authenticates as, or nil.
func (m *Model) AccountFor(id chat.DeviceID, cmd chat.Command) *Account {
	switch c := cmd.(type) {
	case chat.Signup, chat.ResetPassword:
		return nil
	case chat.Login:
		return m.AccountNamed(c.Name, Now)
	case chat.SignIn:
		return m.AccountNamed(c.Name, Now)
	case chat.UseReset:
		return m.AccountNamed(c.Name, Now)
	}
	if d := m.Device(id); d != nil {
		return d.Account
	}
	return nil
}

// NeedsNoPassword reports whether a SignIn should succeed and should be preferred to a Login.
func (m *Model) NeedsNoPassword(c chat.SignIn) bool {
	a := m.AccountNamed(c.Name, Now)
	return m.UsualAuthMethod(a, c, false) != chat.ByPassword && !m.singlePasswordWorks(a)
}

// UsualAuthMethod returns the authentication method that a command should use. If none can succeed, it returns one that is
// rejected when the entry is applied, because a client that is rejected before that would retry for ever. If recovers
// is set, it prefers a recovery code.
func (m *Model) UsualAuthMethod(a *Account, cmd chat.Command, recovers bool) chat.Way {
	if a == nil {
		return chat.ByPassword
	}
	ways := m.AuthMethods(a)
	way := ways[valueIf(recovers, len(ways)-1)]
	switch c := cmd.(type) {
	case chat.AddFactor:
		return chat.ByNewFactor
	case chat.LinkProvider:
		return chat.ByProvider
	case chat.Passwd, chat.DeleteAccount:
		way = chat.ByPassword
	case chat.UseReset:
		return ways[valueIf(way != chat.ByCode, len(ways)-1)]
	case chat.Login:
		if m.singlePasswordWorks(a) {
			return chat.BySinglePassword
		}
	case chat.SignIn:
		switch {
		case m.accountWithGrant(c.Name, chat.ByApproval, ApprovalHash(c.Token[:])) != nil:
			return chat.ByApproval
		case m.hasGrant(a, chat.ByRescue):
			return chat.ByRescue
		}
		// Codes need the password too. Only recovery codes are left once a new password has removed the passkeys.
		return valueIf(ways[0] != chat.ByCode && ways[0] != chat.ByRecoveryCode, ways[0])
	}
	if a.noPassword.now() && way != chat.ByProvider && way != chat.ByPasskey {
		return chat.ByFreshProof
	}
	return way
}

// singlePasswordWorks reports whether the account has a usable single-use password. One that was created before the
// account got a second factor or an SSO link is not usable.
func (m *Model) singlePasswordWorks(a *Account) bool {
	return m.hasGrant(a, chat.BySinglePassword) &&
		m.validateAuthMethod(a, a.temporaryCredentials[chat.BySinglePassword].authentication.method) == chat.OK
}
