package replica

import (
	"parley/core/chat"
	"parley/core/session"
)

// admitReset admits a password reset, and counts a wrong reset code as a password guess. It leaves the rejection to
// Apply: if admission control rejected the command, a client with an unconfirmed earlier attempt could never learn that
// attempt's outcome.
func (m *Machine) admitReset(w *waiting, c chat.UseReset, out *Output) {
	m.countGuess(w, !m.chat.HasReset(c.Name, w.call.Invite, m.clusterNow(m.now)), out)
	m.passwordPassed(*w, out)
}

// endedBy returns who signed out a device. It returns "" unless the token proves that the caller is that device.
func (m *Machine) endedBy(dev session.DeviceID, token session.Token) string {
	if m.unfit() || m.sessions.Authenticate(dev, token) != session.Tombstoned {
		return ""
	}
	return m.chat.SignedOutBy(chat.DeviceID(dev), m.clusterNow(m.now))
}
