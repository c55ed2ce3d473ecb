package replica

import (
	"parley/core/chat"
	"parley/core/session"
)

// admitReset counts a wrong code as a guess. Only the log refuses it: after a refusal at the door, a client with an
// earlier attempt in doubt could never learn the outcome.
func (m *Machine) admitReset(w *waiting, c chat.UseReset, out *Output) {
	m.countGuess(w, !m.chat.HasReset(c.Name, w.call.Invite, m.clusterNow(m.now)), out)
	m.passwordPassed(*w, out)
}

// endedBy says who ended a device, but only to that device.
func (m *Machine) endedBy(dev session.DeviceID, token session.Token) string {
	if m.unfit() || m.sessions.Authenticate(dev, token) != session.Tombstoned {
		return ""
	}
	return m.chat.EndedBy(chat.DeviceID(dev), m.clusterNow(m.now))
}
