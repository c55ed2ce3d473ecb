package replica

import (
	"parley/core/chat"
	"parley/core/session"
)

// NoSuchReset is the door's answer to a reset link that does not work. It is session.NotApplied. Apply gives the same code to a link
// that ends on the way to the log.
const NoSuchReset = Code(chat.NoSuchReset)

// checkReset stands in for the check of a password: a wrong code counts as a guess, and costs neither a hash nor an entry.
func (m *Machine) checkReset(w waiting, c chat.UseReset, out *Output) {
	good := m.chat.HasReset(c.Name, w.call.Invite, m.clusterNow(m.now))
	if m.door.guessed(&w, !good); good {
		m.askHash(w, out)
	} else {
		m.refuse(&w.call, string(NoSuchReset), out)
	}
}

// endedBy says who ended a device, but only to that device.
func (m *Machine) endedBy(dev session.DeviceID, token session.Token) string {
	if m.unfit() || m.sessions.Authenticate(dev, token) != session.Tombstoned {
		return ""
	}
	return m.chat.EndedBy(chat.DeviceID(dev), m.clusterNow(m.now))
}
