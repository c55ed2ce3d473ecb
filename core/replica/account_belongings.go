package replica

import (
	"time"

	"parley/core/chat"
)

// ListBelongings asks for the rooms, bots and other resources that an account would leave behind if it were offboarded
// (see chat.State.Belongings). It changes nothing, so it is available at every feature level.
type ListBelongings struct {
	Name string
	// To optionally names the account that would take over (see chat.State.CheckHandover).
	To string
	// Event is the event whose effect Belongings.AtRisk shows. Device is the device to sign out for chat.OnSignOut, or
	// zero for all but the caller.
	Event  chat.RevocationEvent
	Device chat.DeviceID
}

func (ListBelongings) price(*Machine) (messages, bytes int) {
	return 0, 2 * maxListItems * listItemBytes
}

func (q ListBelongings) answer(m *Machine, a asking) {
	// Charge the caller's read quota for every account, because the query scans them all.
	m.shares.chargeRead(m, a.fetch.place, time.Duration(m.chat.Len())*costOfName)
	b, code := m.chat.Belongings(a.uid, q.Name, m.clusterNow(m.now))
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	m.chat.CheckHandover(b, a.uid, q.To)
	m.chat.PreviewStops(b, new(chat.DeviceID(a.call.Device)), q.Event, q.Device, m.clusterNow(m.now))
	m.respondWithList(a, Reply{Belongings: b})
}

// Belongings returns the rooms, bots and other resources that an account would leave behind if it were offboarded. It
// is the operator's version of ListBelongings, and reflects the state after the last Step.
func (m *Machine) Belongings(q ListBelongings) (*chat.Belongings, chat.Code) {
	b, code := m.chat.Belongings(0, q.Name, m.clusterNow(m.now))
	if code == chat.OK {
		m.chat.CheckHandover(b, 0, q.To)
		m.chat.PreviewStops(b, nil, q.Event, q.Device, m.clusterNow(m.now))
	}
	return b, code
}
