package cluster

import (
	"cmp"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// surveyWait returns how long a restarted server waits for its peers to report their logs before it rejoins
// (replica.Config.SurveyWait).
func (s *Server) surveyWait() time.Duration {
	if s.cluster.Plan.IsSetUpFor(plan.OldImage) {
		return replica.DefaultSurveyWait
	}
	return time.Duration(s.cluster.Plan.Knobs.SurveyWait)
}

// configureAbsent lets a restarting replica skip the wait for long-absent voters (see
// core/replica/rejoin_absent_voters.go). Only the scenario in timed_restarts.go enables that. The date comes from a
// wall clock without faults.
func (s *Server) configureAbsent(cfg *replica.Config) {
	if s.cluster.Overrides.AbsentAfter != 0 {
		cfg.AbsentAfter = s.cluster.Overrides.AbsentAfter
		cfg.Absent = s.absentVoters
		cfg.StartDate = s.cluster.Date()
	}
}

// saveAbsentPeriodically saves the replica's list of absent voters once a second.
func (s *Server) saveAbsentPeriodically() {
	s.Later(time.Second, "absent", func() {
		s.saveAbsentPeriodically()
		if s.Paused {
			return
		}
		s.absentVoters = s.Machine.AbsentToStore()
		if len(s.absentVoters) > 0 {
			s.Take(replica.AbsentStored{Absent: s.absentVoters, Date: s.cluster.Date()})
		}
	})
}

// dialResults holds the last result of dialling each peer.
type dialResults [plan.MaxMachines + 1]replica.DialResult

// peerContacts records what has reached a server from its peers since its start.
type peerContacts struct {
	first time.Duration // when the first message arrived, which starts the documented waits; 0 if none has

	accepted check.ServerSet // peers that accepted a connection and can respond to a survey
	reported check.ServerSet // peers that have described their logs

	logEnds [plan.MaxMachines + 1]raft.Mark // where each peer's log really ended when its first report arrived
}

func (c *peerContacts) record(cl *Cluster, in replica.Input) {
	p, ok := in.(replica.Peer)
	if !ok || p.Message == nil {
		return
	}
	c.first = cmp.Or(c.first, cl.now)
	from := p.Message.From
	if survey := p.Message.Survey; survey != nil && survey.Report != nil && c.reported&check.GroupOf(from) == 0 {
		c.reported |= check.GroupOf(from)
		c.logEnds[from] = cl.Server(from).logEnd()
	}
}

// keepDialling makes all servers redial for as long as this one is rejoining. At other times, dial results matter only
// for detecting absent voters, so the scenario that tests this calls Redial itself.
func (s *Server) keepDialling() {
	if _, active := s.Machine.Rejoining(); !active {
		return
	}
	s.cluster.Redial()
	s.Later(timing.Heartbeat, "dial", s.keepDialling)
}

// Redial has every running server dial its peers.
func (cl *Cluster) Redial() {
	for _, s := range cl.Servers {
		if s.Up && !s.Paused && s.surveyWait() != 0 {
			s.dialPeers()
		}
	}
}

// dialPeers tells the replica about new results of its connection attempts. A peer that is paused or cut off produces
// none, except that in half of the runs a firewall rejects the connections of a rolled-back server.
func (s *Server) dialPeers() {
	cl := s.cluster
	for _, o := range cl.Servers {
		result := s.dialResults[o.ID]
		switch {
		case o == s || !s.Up:
		case !cl.Open(s.ID, o.ID) || !cl.Open(o.ID, s.ID):
			if s.RolledBack && cl.Plan.Seed%2 == 1 {
				result = replica.DialRefused
			}
		case !o.Up:
			result = replica.DialRefused
		case !o.Paused && cl.linked(s, o, s.Life, s.opening()):
			result = replica.DialLinked
			s.contacts.accepted |= check.GroupOf(o.ID)
		}
		if result != s.dialResults[o.ID] {
			s.dialResults[o.ID] = result
			s.Later(time.Millisecond, "dialed", func() { s.Take(replica.Dialed{Peer: o.ID, Result: result}) })
		}
	}
}

// AwaitsExile reports whether a restarted server in the healthy majority has no leader because it is waiting for a
// server that the plan keeps faulty. That wait is excused only until its documented limit, so a server that never
// rejoins still fails the run. The replica says which peers it is waiting for, but allowedWait computes each limit
// independently.
func (cl *Cluster) AwaitsExile() bool {
	for _, s := range cl.Servers {
		if !s.Up || cl.Exiles.Holds(s.ID) || s.Status.Raft.Role.Leader != 0 {
			continue
		}
		awaited, _ := s.Machine.Rejoining()
		for _, id := range awaited {
			limit := s.allowedWait(cl.Server(id))
			limit += limit * timing.MaxDriftPpm / 1_000_000
			if cl.Exiles.Holds(id) && cl.now < max(s.startedAt, s.contacts.first, cl.Overrides.Monitor.Since)+limit {
				return true
			}
		}
	}
	return false
}

// allowedWait returns how long docs/reference/rollbacks.md lets a restarted server wait for a peer. It depends only on
// logs, processes, links and the messages that were delivered.
func (s *Server) allowedWait(o *Server) time.Duration {
	cl := s.cluster
	peer := check.GroupOf(o.ID)
	hasReported := s.contacts.reported&peer != 0
	inHandshake := !hasReported && s.contacts.accepted&peer != 0 && s.dialResults[o.ID] != replica.DialRefused
	responds := o.Up && !o.Paused && cl.Open(s.ID, o.ID) && cl.Open(o.ID, s.ID)
	switch {
	case inHandshake:
		return 3 * s.surveyWait()
	case !hasReported:
		return s.surveyWait()
	case !isLogOlder(s.logEnd(), s.contacts.logEnds[o.ID]):
		return 0
	case responds:
		return 6 * s.surveyWait()
	}
	return s.surveyWait()
}

// logEnd returns the server's last entry, which a running server may not have saved yet.
func (s *Server) logEnd() raft.Mark {
	if s.Up && s.Status.Mending == "" {
		return s.Status.Raft.Last
	}
	return s.Disk.MarkAt(s.Disk.Last())
}

// isLogOlder orders the ends of logs as elections do.
func isLogOlder(a, b raft.Mark) bool {
	return a.Term < b.Term || (a.Term == b.Term && a.Index < b.Index)
}
