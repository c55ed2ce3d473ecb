package world

import (
	"slices"
	"time"

	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// surveyWait returns replica.Config.SurveyWait.
func (s *Server) surveyWait() time.Duration {
	switch {
	case s.levelsBehind() > 0:
		return 0
	case s.w.Plan.Expects(plan.OldImage):
		return replica.DefaultSurveyWait
	}
	return time.Duration(s.w.Plan.Knobs.SurveyWait)
}

// dialResults holds the last result of dialling each peer.
type dialResults [plan.MaxMachines + 1]replica.DialResult

// dialPeers reports new results of the shell's connection attempts, for as long as the replica is rejoining.
// A peer that is paused or cut off produces no result.
func (s *Server) dialPeers(last dialResults) {
	if _, active := s.Machine.Rejoining(); !active {
		return
	}
	w := s.w
	for _, o := range w.Servers {
		result := last[o.ID]
		switch {
		case o == s || !s.Up || s.Paused || !w.open(s.ID, o.ID) || !w.open(o.ID, s.ID):
		case !o.Up:
			result = replica.DialRefused
		case !o.Paused && w.linked(s, o, s.Life, s.opening()):
			result = replica.DialLinked
		}
		if result != last[o.ID] {
			last[o.ID] = result
			s.later(time.Millisecond, "dialed", func() { s.take(replica.Dialed{Peer: o.ID, Result: result}) })
		}
	}
	s.later(timing.Heartbeat, "dial", func() { s.dialPeers(last) })
}

// awaitsExile reports whether a restarted server of the core has no leader and is waiting for a server outside the core.
// That wait is excused only until its documented limit, so a server that is locked out still fails the run.
func (w *World) awaitsExile() bool {
	for _, s := range w.Servers {
		if !s.Up || w.exiles.holds(s.ID) || s.Status.Raft.Role.Leader != 0 {
			continue
		}
		awaited, _ := s.Machine.Rejoining()
		if slices.ContainsFunc(awaited, w.exiles.holds) && w.now < max(s.born, w.living.began)+7*s.surveyWait() {
			return true
		}
	}
	return false
}
