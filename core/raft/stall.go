package raft

// A server with a stalled disk withdraws from the cluster until the disk responds. The caller detects the stall (see
// core/replica/disk_stall.go) and reports it with the Stall input.
//
// Such a server cannot make a vote or an entry durable. If it kept responding to heartbeats, the leader would consider
// it alive and keep sending entries and snapshots, which would accumulate in memory for as long as the stall lasts.
//
// The server therefore behaves as if it were partitioned. A leader announces its successors and steps down, even if it
// is the only voter, because it could not commit any proposals. The server then drops all incoming messages and does
// not campaign. When the stall ends, it waits one election round to hear from a leader before it campaigns.
//
// This is safe because Raft already tolerates lost messages and leaders that step down. The pending Save is neither
// abandoned nor assumed to be complete, and the votes and acknowledgements that depend on it still wait for Saved.

// stallChanged handles the caller's report that the disk has stalled or recovered.
func (m *Machine) stallChanged(stalled bool, out *Output) {
	if stalled == m.stalled {
		return
	}
	m.stalled = stalled
	if m.role == Leader {
		m.announce(0, out)
	}
	m.follow(m.hard.Term, 0, out)
	m.election.contact = false
	if !stalled {
		m.election.at = m.now + m.laterRound() // give the current leader time to contact this server
	}
}
