package replica

import (
	"parley/core/chat"
	"parley/core/session"
)

// A user may sign in with a confirmed email address instead of an account name. Admission control replaces the address
// with the name before anything else looks at the command, so both forms pass the same checks, and the log contains
// only the name.
//
// Addresses are private even where names are not. A sign-in by address therefore always follows the rules of the
// hide-names setting: an unknown address costs a password check and gets the response to a wrong password. Wrong
// passwords are counted against the address and not the name, because a shared limit would reveal whose address it is.

// resolveAddress replaces the email address in a Login with the name of its account, if it has one.
func (m *Machine) resolveAddress(w *waiting) {
	login, ok := w.call.Command.(chat.Login)
	if !ok || m.unfit() || chat.CheckEmail(login.Name) != nil {
		return
	}
	w.address = login.Name
	name := m.chat.Mail().OwnerOf(login.Name)
	// A retry of the command that opened the device must match its record, even if the address has changed since.
	if w.first() && m.sessions.Authenticate(w.call.Device, w.call.Token) == session.Known {
		name = m.chat.Whoami(chat.DeviceID(w.call.Device)).Name
	}
	if name != "" {
		login.Name = name
		w.call.Command = login
	}
}

// signedInName returns the Reply.Name for a sign-in by address. Only a successful sign-in reveals the account's name.
func (m *Machine) signedInName(r *Reply) string {
	if r.Class != session.Applied {
		return ""
	}
	name, _ := m.chat.Name(r.Result.UID)
	return name
}
