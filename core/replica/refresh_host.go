package replica

import (
	"parley/core/chat"
	"parley/core/replica/internal/refresh"
)

// Refresh asks the I/O layer to redeem a user's SSO refresh token (Token) at the identity provider. Subject identifies
// the user at that provider. The response is a RefreshDone with the same ID.
type Refresh = refresh.Refresh

// RefreshDone is the response to the Refresh with the same ID.
//
// Claims contains the provider's response. Its Subject is empty if the claims are incomplete, and an empty RefreshToken
// means that the old token remains valid. Date is the shell's wall clock in Unix milliseconds.
//
// Revoked means that the provider returned invalid_grant, and Trouble tells operators why there was no response.
// Failure is more precise than both. If Failure is set, Claims may still contain the next token.
type RefreshDone refresh.RefreshDone

func (RefreshDone) isInput() {}

// refreshApplied tells the SSO session refresher that one of its entries was applied, and logs what the entry changed.
func (m *Machine) refreshApplied(cmd chat.Command, out *Output) {
	m.refresher.Applied(m.refreshHost())
	if did := chat.Audit(cmd, &m.outcome); did != "" {
		m.noteAdministered("the identity provider", did, out)
	}
}

// refreshHost gives the SSO session refresher access to the replica, by implementing refresh.Host.
type refreshHost struct{ host }

func (m *Machine) refreshHost() refreshHost { return refreshHost{host{m}} }

func (h refreshHost) CanPropose() bool {
	m := h.m
	return m.leads() && m.ready && !m.unfit() && !m.comparing.split
}

func (h refreshHost) LogAccepts() bool {
	m := h.m
	return m.raft.Transferring() == 0 && (!m.room.full || m.usesReserve())
}

func (h refreshHost) Start(r Refresh) { h.m.out.Refreshes = append(h.m.out.Refreshes, r) }
