package cluster

import (
	"fmt"
	"strings"

	"parley/sim/internal/describe"
)

// Dump returns a human-readable description of all servers.
func (cl *Cluster) Dump() string {
	var b strings.Builder
	fmt.Fprintf(&b, "after event %d, at %v, %d entries are committed\n", cl.Stats.Events, cl.now, len(cl.Checks.Log))
	for _, s := range cl.Servers {
		s.dump(&b)
	}
	return b.String()
}

func (s *Server) dump(b *strings.Builder) {
	d := s.Disk
	state := "down"
	switch {
	case s.Up && s.Paused:
		state = fmt.Sprintf("paused with %d inputs waiting", len(s.inbox))
	case s.Up:
		state = "up"
	}
	fmt.Fprintf(b, "n%d %s, incarnation %d\n", s.ID, state, s.Life)
	fmt.Fprintf(b, "   disk   term %d, vote %v, commit %d, log %d…%d, applied %d, disk write %d\n",
		d.Hard.Term, d.Hard.Vote, d.Hard.Commit,
		d.Compact.Index+1, d.Last(), d.Applied, d.Seq)
	if d.InFlight != nil {
		fmt.Fprintf(b, "   disk write %d is in flight: %s\n", d.InFlight.Seq, describe.DiskWrite(d.InFlight))
	}
	if !s.Up {
		return
	}
	st := s.Machine.Status()
	r := &st.Raft
	fmt.Fprintf(b, "   memory %v, vote %v, commit %d, log %d…%d (saved %d), applied %d, feeds %d\n",
		r.Role, r.Vote, r.Commit,
		r.Compact.Index+1, r.Last.Index, r.Saved, st.Applied, st.Feeds)
	for _, p := range r.Progress {
		fmt.Fprintf(b, "   %v: match index %d, next index %d, snapshot %t\n", p.Peer, p.Match, p.Next, p.Snapshot)
	}
	for _, e := range d.Log[max(0, len(d.Log)-3):] {
		fmt.Fprintf(b, "   entry  %d/%d %s\n", e.Index, e.Term, describe.Entry(e))
	}
}

// SummaryLine returns a one-line summary of a replica's state.
func (s *Server) SummaryLine() string {
	d := s.Disk
	disk := fmt.Sprintf("on disk: term %d, last index %d, commit %d", d.Hard.Term, d.Last(), d.Hard.Commit)
	if d.InFlight != nil {
		disk += fmt.Sprintf(", write %d not yet synced", d.InFlight.Seq)
	}
	if !s.Up || s.Machine == nil {
		return fmt.Sprintf("n%d down; %s", s.ID, disk)
	}
	r := s.Machine.Status().Raft
	part := fmt.Sprintf("%v in term %d", r.Role.Kind, r.Role.Term)
	if s.Paused {
		part = "paused, " + part
	}
	return fmt.Sprintf("n%d %s, last index %d, commit %d; %s", s.ID, part, r.Last.Index, r.Commit, disk)
}
