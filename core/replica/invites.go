package replica

import (
	"time"

	"parley/core/chat"
)

// ListInvites asks for all open invites, and is restricted to administrators. It changes nothing, so it is available at
// every feature level.
type ListInvites struct{}

// InviteList is the response to ListInvites.
type InviteList struct {
	Open     []chat.OpenInvite
	Personal []chat.OpenInvite // the emailed invitations to imported accounts
}

func (ListInvites) price(*Machine) (messages, bytes int) { return 0, chat.MaxInvites * perMessage }

func (ListInvites) answer(m *Machine, a asking) {
	if !m.requireAdmin(a) {
		return
	}
	list := m.InviteList()
	m.shares.chargeRead(m, a.fetch.place, time.Duration(len(list.Open)+len(list.Personal))*costOfName)
	m.respondNow(a, Reply{Invites: &list})
}

// Invites returns the open invites as of the last Step.
func (m *Machine) Invites() []chat.OpenInvite { return m.chat.Invites(m.clusterNow(m.now)) }

// InviteList returns the open invites and the emailed personal invites as of the last Step.
func (m *Machine) InviteList() InviteList {
	return InviteList{m.Invites(), m.chat.Mail().PersonalInvites(m.clusterNow(m.now))}
}
