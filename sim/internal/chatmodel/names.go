package chatmodel

import (
	"cmp"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models which names a new account may take. Nobody can receive the
// messages that are meant for everyone, or for a deleted account.

// lastBearer returns the newest account or imported placeholder that has or had a name, or nil.
func (m *Model) lastBearer(name string) (last *Account) {
	for _, a := range m.accounts {
		if a.lowerName == lower(name) && !m.isLabel(a.UID) {
			last = a
		}
	}
	return last
}

// refuseName returns the error for a valid name that a new account can't have. bearer is the account that the new one
// could be mistaken for, or nil. isInvited is also true for SSO.
func (m *Model) refuseName(name string, bearer *Account, isInvited bool) chat.Result {
	isOpen := m.settings.registration == "open" && (m.settings.chosen || !isInvited)
	switch {
	case isBroadcast(lower(name)):
		return refusal(chat.BadName)
	case m.isTaken(name):
		return refusal(chat.NameTaken)
	case !isOpen && bearer != nil && !bearer.nameReleased:
		m.observer.RecordMark(coverage.DeletedNameRefused)
		return chat.Result{Code: chat.NameTaken, Label: chat.DeletedNameLabel}
	}
	return chat.Result{}
}

// refuseNewName returns the error for the name of a new user or bot.
func (m *Model) refuseNewName(name string, isInvited bool) chat.Result {
	return cmp.Or(refusal(when(!isName(name), chat.BadName)), m.refuseName(name, m.lastBearer(name), isInvited))
}

// refuseImportedName is like refuseNewName, but skips the unreleased placeholders that imports have created.
func (m *Model) refuseImportedName(name string) chat.Result {
	var bearer *Account
	for _, a := range m.accounts {
		if a.lowerName == lower(name) && (!a.isAuthorOnly() || a.nameReleased) {
			bearer = a
		}
	}
	return m.refuseName(name, bearer, false)
}

func (m *Model) releaseName(c chat.ReleaseName) chat.Result {
	a := m.lastBearer(c.Name)
	switch {
	case m.Named(c.Name, Now) != nil:
		return refusal(chat.NameTaken)
	case a == nil:
		return refusal(chat.NoSuchUser)
	}
	m.want.action = when(!a.nameReleased, "allowed the name "+a.Name+" to be used again")
	a.nameReleased = true
	return chat.Result{UID: a.UID}
}
