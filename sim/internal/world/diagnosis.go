package world

import (
	"fmt"
	"strings"
	"time"

	"parley/core/raft"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// A liveness failure is usually noticed at a client, but its cause is in the servers. This file describes for the
// failure report what each server can do, and what is blocking it.

// diagnosis returns one line per member, each preceded by a newline.
func (w *World) diagnosis() (text string) {
	for _, s := range w.Servers {
		if s.member() || s.Up {
			text += fmt.Sprintf("\nn%d %s", s.ID, w.describeAbility(s))
		}
	}
	return text
}

// describeAbility describes whether a server can vote and lead, and if not, why.
func (w *World) describeAbility(s *Server) string {
	st := &s.Status
	if why := w.whyInactive(s); why != "" {
		return "can neither vote nor lead: " + why
	}
	var text string
	switch lead := w.leader(); {
	case s == lead:
		text = w.describeLeader(s)
	case lead != nil && st.Raft.Role.Leader == lead.ID:
		text = fmt.Sprintf("follows n%d, and has applied %d of %d committed entries",
			lead.ID, st.Applied, len(w.Checks.Log))
	case lead != nil:
		text = fmt.Sprintf("does not follow n%d: it is a %v in term %d", lead.ID, st.Raft.Role.Kind, st.Raft.Role.Term)
	case !s.InForce().Votes(s.ID):
		text = fmt.Sprintf("can neither vote nor lead: it is not a voter in %v", s.InForce())
	default:
		text = w.describeElectability(s)
	}
	return text + w.describeImpairments(s) + s.describeReachedLimits()
}

// whyInactive returns the reason why a server can't take part in elections, or "" if it can.
func (w *World) whyInactive(s *Server) string {
	switch how := w.exiles.how[s.ID]; {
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
			s.Disk.Applied, w.describeRepairSources(s), s.Status.Mending)
	}
	return ""
}

// describeRepairSources describes which peers could supply the first corrupt entry in a server's log.
func (w *World) describeRepairSources(s *Server) string {
	first := s.Disk.Compact.Index + 1
	for first < s.Disk.Last() && s.Disk.ScarAt(first) == nil {
		first++
	}
	var entry, snapshot []raft.ID
	for _, o := range w.standing() {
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
func (w *World) describeLeader(s *Server) string {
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
		case w.whyInactive(w.server(p.Peer)) != "":
		case p.Snapshot:
			text += fmt.Sprintf("; n%d needs a snapshot", p.Peer)
		case p.Match < st.Commit:
			text += fmt.Sprintf("; n%d has acknowledged only %d", p.Peer, p.Match)
		}
	}
	return text
}

// describeElectability describes whether a voter could win an election, given the logs of the voters that it can reach.
func (w *World) describeElectability(s *Server) string {
	var newer []raft.ID
	c := s.InForce()
	last := s.Status.Raft.Last
	backers := w.those(func(o *Server) bool {
		if !c.Votes(o.ID) || w.whyInactive(o) != "" {
			return false
		}
		if cutOff := o != s && (!w.open(s.ID, o.ID) || !w.open(o.ID, s.ID)); cutOff {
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
func (w *World) describeImpairments(s *Server) (text string) {
	st := &s.Status
	for _, h := range []struct {
		so   bool
		text string
	}{
		{w.exiles.holds(s.ID), "the plan keeps it " + string(w.exiles.how[s.ID])},
		{st.Quarantine != "", "it is in quarantine until it receives a snapshot (" + st.Quarantine + ")"},
		{st.Diverged, "it blocks writes, because replicas have diverged and none is known to be correct"},
		{st.Full, "it rejects entries, because it considers its disk full"},
		{st.Short && !st.Full, "it rejects commands, because it considers its disk nearly full"},
		{st.Crowded, "it is delaying entries until more rows are saved"},
		{st.Resigning, "it was asked to resign"},
		{s.savesSlowly(), "its disk has not finished a save for more than a second"},
	} {
		if h.so {
			text += "; " + h.text
		}
	}
	return text
}

func (s *Server) savesSlowly() bool { return s.Disk.InFlight != nil && s.w.now-s.SaveAt > time.Second }

// state describes what a client is doing or waiting for, and its last response.
func (c *Client) state() string {
	text := fmt.Sprintf("c%d ", c.Number)
	switch {
	case !c.up:
		return text + "is down"
	case c.finished:
		return text + "has finished all its operations"
	case len(c.ops) > 0:
		text += "is waiting for the response to: " + describe.Command(c.ops[0].cmd)
	case c.uploading:
		return text + "is waiting for an upload"
	case c.asking && c.queries[c.lastID] != nil:
		text += "is waiting for the response to: " + describe.Query(c.queries[c.lastID])
	case !c.member:
		text += "cannot sign in"
	default:
		text += fmt.Sprintf("is at operation %d of %d", c.item, len(c.script))
	}
	if c.machine != nil && c.machine.Stopped() != "" {
		text += "; it has stopped for " + c.machine.Stopped()
	}
	if n := len(c.replies); n > 0 {
		r := &c.replies[n-1]
		text += "; its last response was " + strings.TrimSpace(describe.Reply(r)+" "+r.Why)
	}
	return text
}
