package replica

import (
	"time"

	"parley/core/chat"
)

// ListBelongings asks what an account would leave behind: see chat.State.Belongings. It changes nothing, so it is
// answered at every level.
type ListBelongings struct {
	Name string
	To   string // who is to take over: see chat.State.CheckHandover. It may be empty
}

func (ListBelongings) level() uint8                         { return chat.FirstLevel }
func (ListBelongings) price(*Machine) (messages, bytes int) { return 0, 2 * maxListing * perLine }

func (q ListBelongings) answer(m *Machine, a asking) {
	// all accounts are looked at
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(m.chat.Len())*costOfName)
	b, code := m.chat.Belongings(a.uid, q.Name, m.clusterNow(m.now))
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	m.chat.CheckHandover(b, a.uid, q.To)
	m.answerList(a, Reply{Belongings: b})
}

// Belongings is ListBelongings for an operator, as of the last step.
func (m *Machine) Belongings(name string) (*chat.Belongings, chat.Code) {
	return m.chat.Belongings(0, name, m.clusterNow(m.now))
}
