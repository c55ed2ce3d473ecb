package world

import (
	"parley/core/raft"
	"parley/core/replica"
)

// searches plays the worst search index. It names the newest messages, whatever they say and whoever may read them, and
// now and then an entry that is no message. A quarter of its answers lag, and some stop early or report a build. It
// also takes the long answers of calls without a connection.
func (s *Server) searches(out *replica.Output) {
	for _, m := range out.Matches {
		answer := replica.Matched{ID: m.ID, Indexed: m.Through}
		if m.ID%4 == 0 {
			answer.Indexed -= min(m.Through, raft.Index(m.ID%16))
		}
		for entry := m.Before - 1; entry > 0 && len(answer.Entries) < m.Limit; entry-- {
			if entry%16 == 0 || s.w.Checks.Ledger.Model.MessageOf(entry) != nil {
				answer.Entries = append(answer.Entries, entry)
			}
		}
		answer.Building = m.ID%5 == 0
		if half := len(answer.Entries) / 2; m.Partial && m.ID%3 == 0 && half > 0 {
			answer.StoppedAt = answer.Entries[half] + 1
			answer.Entries = answer.Entries[:half]
		}
		s.later(s.readDelay(), "match", func() { s.take(answer) })
	}
	for i := range out.Replies { // no connection takes these
		if r := &out.Replies[i]; r.Long && (r.Conn == 0 || r.Conn == crowdConn) {
			taken := replica.Taken{Conn: r.Conn, ID: r.ID}
			s.later(0, "taken", func() { s.take(taken) })
		}
	}
}
