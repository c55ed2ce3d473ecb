package replica

import (
	"time"

	"parley/core/chat"
)

// ListInvites asks for all open invites. Only administrators may. It is answered at every level, because
// it changes nothing.
type ListInvites struct{}

// InviteList answers ListInvites.
type InviteList struct{ Open []chat.OpenInvite }

func (ListInvites) level() uint8 { return chat.FirstLevel }

func (ListInvites) price(*Machine) (messages, bytes int) { return 0, chat.MaxInvites * perMessage }

func (ListInvites) answer(m *Machine, a asking) {
	if !m.admitsAdmin(a) {
		return
	}
	open := m.Invites()
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(len(open))*costOfName)
	m.answerNow(a, Reply{Invites: &InviteList{open}})
}

// Invites lists the invites that are open, as of the last step.
func (m *Machine) Invites() []chat.OpenInvite { return m.chat.Invites(m.clusterNow(m.now)) }
