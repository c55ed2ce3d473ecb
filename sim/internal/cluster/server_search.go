package cluster

import (
	"parley/core/raft"
	"parley/core/replica"
)

// runSearches simulates the worst possible search index. It returns the newest messages regardless of their text and
// permissions, and occasionally an entry that isn't a message. A quarter of its results lag, and some stop early or
// report that the index is being built. It also consumes the long responses of calls that have no connection.
func (s *Server) runSearches(out *replica.Output) {
	for _, m := range out.Matches {
		answer := replica.Matched{ID: m.ID, Indexed: m.Through}
		if m.ID%4 == 0 {
			answer.Indexed -= min(m.Through, raft.Index(m.ID%16))
		}
		for entry := m.Before - 1; entry > 0 && len(answer.Entries) < m.Limit; entry-- {
			if entry%16 == 0 || s.cluster.Checks.Ledger.Model.MessageOf(entry) != nil {
				answer.Entries = append(answer.Entries, entry)
			}
		}
		answer.Building = m.ID%5 == 0
		if half := len(answer.Entries) / 2; m.Partial && m.ID%3 == 0 && half > 0 {
			answer.StoppedAt = answer.Entries[half] + 1
			answer.Entries = answer.Entries[:half]
		}
		s.Later(s.readDelay(), "match", func() { s.Take(answer) })
	}
	for i := range out.Replies { // no connection would consume these replies
		if r := &out.Replies[i]; r.Long && (r.Conn == 0 || r.Conn == ClientlessConn) {
			taken := replica.Taken{Conn: r.Conn, ID: r.ID}
			s.Later(0, "taken", func() { s.Take(taken) })
		}
	}
}
