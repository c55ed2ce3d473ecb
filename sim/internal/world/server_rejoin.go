package world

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
	if s.w.Plan.Expects(plan.OldImage) {
		return replica.DefaultSurveyWait
	}
	return time.Duration(s.w.Plan.Knobs.SurveyWait)
}

// configureAbsent enables absence pledges once a run has reached its timed restarts. They use a wall clock without
// faults.
func (s *Server) configureAbsent(cfg *replica.Config) {
	if s.w.absentAfter != 0 {
		cfg.AbsentAfter = s.w.absentAfter
		cfg.Absent = s.absent
		cfg.StartDate = s.w.Date()
	}
}

// saveAbsentPeriodically saves the replica's list of absent voters once a second.
func (s *Server) saveAbsentPeriodically() {
	s.later(time.Second, "absent", func() {
		s.saveAbsentPeriodically()
		if s.Paused {
			return
		}
		s.absent = s.Machine.AbsentToStore()
		if len(s.absent) > 0 {
			s.take(replica.AbsentStored{Absent: s.absent, Date: s.w.Date()})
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

func (c *peerContacts) record(w *World, in replica.Input) {
	p, ok := in.(replica.Peer)
	if !ok || p.Message == nil {
		return
	}
	c.first = cmp.Or(c.first, w.now)
	from := p.Message.From
	if survey := p.Message.Survey; survey != nil && survey.Report != nil && c.reported&check.GroupOf(from) == 0 {
		c.reported |= check.GroupOf(from)
		c.logEnds[from] = w.server(from).logEnd()
	}
}

// keepDialling has all servers redial for as long as this one is rejoining. At other times the results matter only
// to pledges, so the timed restarts call redial themselves.
func (s *Server) keepDialling() {
	if _, active := s.Machine.Rejoining(); !active {
		return
	}
	s.w.redial()
	s.later(timing.Heartbeat, "dial", s.keepDialling)
}

// redial has every running server dial its peers.
func (w *World) redial() {
	for _, s := range w.Servers {
		if s.Up && !s.Paused && s.surveyWait() != 0 {
			s.dialPeers()
		}
	}
}

// dialPeers tells the replica about new results of its connection attempts. A peer that is paused or cut off produces
// none, except that in half of the runs a firewall rejects the connections of a rolled-back server.
func (s *Server) dialPeers() {
	w := s.w
	for _, o := range w.Servers {
		result := s.dials[o.ID]
		switch {
		case o == s || !s.Up:
		case !w.open(s.ID, o.ID) || !w.open(o.ID, s.ID):
			if s.RolledBack && w.Plan.Seed%2 == 1 {
				result = replica.DialRefused
			}
		case !o.Up:
			result = replica.DialRefused
		case !o.Paused && w.linked(s, o, s.Life, s.opening()):
			result = replica.DialLinked
			s.contacts.accepted |= check.GroupOf(o.ID)
		}
		if result != s.dials[o.ID] {
			s.dials[o.ID] = result
			s.later(time.Millisecond, "dialed", func() { s.take(replica.Dialed{Peer: o.ID, Result: result}) })
		}
	}
}

// awaitsExile reports whether a restarted server in the healthy majority has no leader because it is waiting for a
// server that the plan keeps faulty. That wait is excused only until its documented limit, so a server that is locked
// out still fails the run. The replica's own list can only shorten the excuse, because allowedWait must justify each
// peer on it.
func (w *World) awaitsExile() bool {
	for _, s := range w.Servers {
		if !s.Up || w.exiles.holds(s.ID) || s.Status.Raft.Role.Leader != 0 {
			continue
		}
		awaited, _ := s.Machine.Rejoining()
		for _, id := range awaited {
			limit := s.allowedWait(w.server(id))
			limit += limit * timing.MaxDriftPpm / 1_000_000
			if w.exiles.holds(id) && w.now < max(s.startedAt, s.contacts.first, w.living.began)+limit {
				return true
			}
		}
	}
	return false
}

// allowedWait returns how long docs/reference/rollbacks.md lets a restarted server wait for a peer. It depends only on
// logs, processes, links and the messages that were delivered.
func (s *Server) allowedWait(o *Server) time.Duration {
	w := s.w
	peer := check.GroupOf(o.ID)
	hasReported := s.contacts.reported&peer != 0
	inHandshake := !hasReported && s.contacts.accepted&peer != 0 && s.dials[o.ID] != replica.DialRefused
	responds := o.Up && !o.Paused && w.open(s.ID, o.ID) && w.open(o.ID, s.ID)
	switch {
	case inHandshake:
		return 3 * s.surveyWait()
	case !hasReported:
		return s.surveyWait()
	case !endsBefore(s.logEnd(), s.contacts.logEnds[o.ID]):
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

// endsBefore orders the ends of logs as elections do.
func endsBefore(a, b raft.Mark) bool {
	return a.Term < b.Term || (a.Term == b.Term && a.Index < b.Index)
}
