package raft

// Abstention lets the caller suspend this server's campaigns.
//
// After a restart, a server may have to learn from its peers whether its disk has lost committed entries (see
// core/replica/internal/logsurvey). Until then it must not become leader, because it could overwrite those entries.
//
// While Abstain is on, an expired election timeout makes the server forget its leader, as it normally would, but it
// sends no pre-vote requests. The server remembers the skipped campaign. If it still has no leader when the abstention
// ends, it campaigns after the stagger for its rank instead of waiting for another full timeout.
//
// Raft never requires a server to campaign, so abstaining can delay an election but cannot violate safety. Abstention
// covers only the election timeout. The caller must also drop the messages that would start or complete a campaign
// (TimeoutNow and responses to vote requests), as core/replica/rejoin.go does.

// abstention records whether the caller has suspended this server's election campaigns with the Abstain input.
type abstention struct {
	on      bool
	skipped bool // an election timeout expired during the abstention
}

// abstain suspends or resumes this server's election campaigns. If a campaign was skipped in the meantime, it starts
// promptly, after the server's usual staggered delay.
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
