package chatmodel

import (
	"cmp"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models which names a new account may take. Nobody can receive the
// messages that are meant for everyone, or for a deleted account.

// lastAccountNamed returns the newest account or imported placeholder that has or had a name, or nil.
func (m *Model) lastAccountNamed(name string) (last *Account) {
	for _, a := range m.accounts {
		if a.lowerName == lowerASCII(name) && !m.isIntegrationLabel(a.UID) {
			last = a
		}
	}
	return last
}

// validateAccountName returns the error for a valid name that a new account can't have. bearer is the account that the
// new one could be mistaken for, or nil. isInvited is also true for SSO.
func (m *Model) validateAccountName(name string, bearer *Account, isInvited bool) chat.Result {
	isOpen := m.settings.registration == "open" && (m.settings.isRegistrationSet || !isInvited)
	switch {
	case isBroadcast(lowerASCII(name)):
		return errorResult(chat.BadName)
	case m.isTaken(name):
		return errorResult(chat.NameTaken)
	case !isOpen && bearer != nil && !bearer.nameReleased:
		m.observer.RecordMark(coverage.DeletedNameRefused)
		return chat.Result{Code: chat.NameTaken, Label: chat.DeletedNameLabel}
	}
	return chat.Result{}
}

// validateNewName returns the error for the name of a new user or bot.
func (m *Model) validateNewName(name string, isInvited bool) chat.Result {
	return cmp.Or(errorResult(valueIf(!isValidName(name), chat.BadName)),
		m.validateAccountName(name, m.lastAccountNamed(name), isInvited))
}

// validateImportedName is like validateNewName, but skips the unreleased placeholders that imports have created.
func (m *Model) validateImportedName(name string) chat.Result {
	var bearer *Account
	for _, a := range m.accounts {
		if a.lowerName == lowerASCII(name) && (!a.isAuthorOnly() || a.nameReleased) {
			bearer = a
		}
	}
	return m.validateAccountName(name, bearer, false)
}

func (m *Model) releaseName(c chat.ReleaseName) chat.Result {
	a := m.lastAccountNamed(c.Name)
	switch {
	case m.AccountNamed(c.Name, Now) != nil:
		return errorResult(chat.NameTaken)
	case a == nil:
		return errorResult(chat.NoSuchUser)
	}
	m.expected.auditPrefix = valueIf(!a.nameReleased, "allowed the name "+a.Name+" to be used again")
	a.nameReleased = true
	return chat.Result{UID: a.UID}
}
