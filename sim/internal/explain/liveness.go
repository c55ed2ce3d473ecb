package explain

import (
	"fmt"

	"parley/core/raft"
	"parley/sim/internal/cluster"
	"parley/sim/plan"
)

// A liveness failure is usually noticed at a client, but its cause is in the servers. This file describes for the
// failure report what each server can do, and what is blocking it.

// describeServers returns one line per member, each preceded by a newline.
func (ex *Explainer) describeServers() (text string) {
	for _, s := range ex.Servers {
		if s.Member() || s.Up {
			text += fmt.Sprintf("\nn%d %s", s.ID, ex.describeAbility(s))
		}
	}
	return text
}

// describeAbility describes whether a server can vote and lead, and if not, why.
func (ex *Explainer) describeAbility(s *cluster.Server) string {
	st := &s.Status
	if why := ex.whyInactive(s); why != "" {
		return "can neither vote nor lead: " + why
	}
	var text string
	switch lead := ex.Leader(); {
	case s == lead:
		text = ex.describeLeader(s)
	case lead != nil && st.Raft.Role.Leader == lead.ID:
		text = fmt.Sprintf("follows n%d, and has applied %d of %d committed entries",
			lead.ID, st.Applied, len(ex.Checks.Log))
	case lead != nil:
		text = fmt.Sprintf("does not follow n%d: it is a %v in term %d", lead.ID, st.Raft.Role.Kind, st.Raft.Role.Term)
	case !s.InForce().Votes(s.ID):
		text = fmt.Sprintf("can neither vote nor lead: it is not a voter in %v", s.InForce())
	default:
		text = ex.describeElectability(s)
	}
	return text + ex.describeImpairments(s) + describeReachedLimits(s)
}

// whyInactive returns the reason why a server can't take part in elections, or "" if it can.
func (ex *Explainer) whyInactive(s *cluster.Server) string {
	switch how := ex.Exiles.FailureOf(s.ID); {
	case s.Halted != "":
		return "it has halted permanently (" + s.Halted + ")"
	case how == plan.Down || how == plan.Damaged || how == plan.Asleep || how == plan.CutOff:
		return fmt.Sprintf("the plan keeps it %s", how)
	case !s.Up:
		return "it is down"
	case s.Paused:
		return "it is paused"
	case s.Status.Mending != "":
		return fmt.Sprintf("it is waiting for its corrupt log to be repaired. It has applied %d entries, and %s. Its status: %s",
			s.Disk.Applied, ex.describeRepairSources(s), s.Status.Mending)
	}
	return ""
}

// describeRepairSources describes which peers could supply the first corrupt entry in a server's log.
func (ex *Explainer) describeRepairSources(s *cluster.Server) string {
	first := s.Disk.Compact.Index + 1
	for first < s.Disk.Last() && s.Disk.ScarAt(first) == nil {
		first++
	}
	var entry, snapshot []raft.ID
	for _, o := range ex.Standing() {
		if _, has := o.Disk.Entry(first); o != s && has && o.Disk.ScarAt(first) == nil {
			entry = append(entry, o.ID)
		} else if o != s && o.Disk.Compact.Index >= first {
			snapshot = append(snapshot, o.ID)
		}
	}
	switch {
	case entry != nil:
		return fmt.Sprintf("entry %d is intact on %v", first, entry)
	case snapshot != nil:
		return fmt.Sprintf("entry %d is available only in a snapshot, from %v", first, snapshot)
	}
	return fmt.Sprintf("no server has entry %d", first)
}

// describeLeader describes a leader's progress and its lagging followers.
func (ex *Explainer) describeLeader(s *cluster.Server) string {
	st := &s.Status.Raft
	text := fmt.Sprintf("leads term %d, and has committed %d of its %d entries", st.Role.Term, st.Commit, st.Last.Index)
	if s.FirstCommit != st.Role.Term {
		text += ", none from this term"
	}
	if st.Transfer != 0 {
		text += fmt.Sprintf("; it is transferring leadership to n%d", st.Transfer)
	}
	if c := s.InForce(); c.Joint() {
		text += fmt.Sprintf("; its configuration is joint: %v", c)
	}
	for _, p := range st.Progress {
		switch {
		case ex.whyInactive(ex.Server(p.Peer)) != "":
		case p.Snapshot:
			text += fmt.Sprintf("; n%d needs a snapshot", p.Peer)
		case p.Match < st.Commit:
			text += fmt.Sprintf("; n%d has acknowledged only %d", p.Peer, p.Match)
		}
	}
	return text
}

// describeElectability describes whether a voter could win an election, given the logs of the voters that it can reach.
func (ex *Explainer) describeElectability(s *cluster.Server) string {
	var newer []raft.ID
	c := s.InForce()
	last := s.Status.Raft.Last
	backers := ex.Those(func(o *cluster.Server) bool {
		if !c.Votes(o.ID) || ex.whyInactive(o) != "" {
			return false
		}
		if cutOff := o != s && (!ex.Open(s.ID, o.ID) || !ex.Open(o.ID, s.ID)); cutOff {
			return false
		}
		its := o.Status.Raft.Last
		if its.Term > last.Term || (its.Term == last.Term && its.Index > last.Index) {
			newer = append(newer, o.ID)
			return false
		}
		return true
	})
	role := s.Status.Raft.Role
	switch {
	case backers.Decides(c):
		return fmt.Sprintf("should be able to win with the votes of %v (configuration %v), but remains a %v in term %d",
			backers.IDs(), c, role.Kind, role.Term)
	case newer != nil:
		return fmt.Sprintf("can vote, but cannot win: the logs of %v are newer, and only %v could vote for it",
			newer, backers.IDs())
	}
	return fmt.Sprintf("can vote, but cannot win: only %v could vote for it (configuration %v)", backers.IDs(), c)
}

// describeImpairments lists any other problems of a running server.
func (ex *Explainer) describeImpairments(s *cluster.Server) (text string) {
	st := &s.Status
	for _, h := range []struct {
		so   bool
		text string
	}{
		{ex.Exiles.Holds(s.ID), "the plan keeps it " + string(ex.Exiles.FailureOf(s.ID))},
		{st.Quarantine != "", "it is in quarantine until it receives a snapshot (" + st.Quarantine + ")"},
		{st.Diverged, "it blocks writes, because replicas have diverged and none is known to be correct"},
		{st.Full, "it rejects entries, because it considers its disk full"},
		{st.Short && !st.Full, "it rejects commands, because it considers its disk nearly full"},
		{st.Crowded, "it is delaying entries until more rows are saved"},
		{st.Resigning, "it was asked to resign"},
		{s.SavesSlowly(), "its disk has not finished a save for more than a second"},
	} {
		if h.so {
			text += "; " + h.text
		}
	}
	return text
}
