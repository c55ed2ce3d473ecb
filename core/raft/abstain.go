package raft

// abstention is the state behind the Abstain input.
type abstention struct {
	on      bool
	skipped bool // an election timeout expired in the meantime
}

// abstain starts or ends an abstention. A skipped campaign starts promptly, in the usual order of ranks.
func (m *Machine) abstain(on bool) {
	if !on && m.abstention.skipped && m.leader == 0 {
		m.election.at = m.now + m.turn(0)
	}
	m.abstention = abstention{on: on}
}

// skipCampaign handles an election timeout during an abstention, and reports whether it did.
func (m *Machine) skipCampaign() bool {
	if !m.abstention.on {
		return false
	}
	m.abstention.skipped = true
	m.leader = 0
	m.election.contact = false
	m.election.at = m.now + m.laterRound()
	return true
}
