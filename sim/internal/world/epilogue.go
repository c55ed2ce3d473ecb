package world

import (
	"fmt"
	"slices"
	"time"

	"parley/sim/plan"
)

// epilogue runs the last phase, after the clients have finished: a restore, a rollback, and then each feature's own
// epilogue. All checkers stay active. The linearizability check gets separate histories; see history_epilogue.go.
func (w *World) epilogue() {
	var due []*Epilogue
	for _, f := range w.features {
		if f.Epilogue != nil && f.Epilogue.Due(w) {
			due = append(due, f.Epilogue)
		}
	}
	rollback := w.stats.Faults[plan.ClusterRollback] > 0
	nothingToDo := w.backup == nil && !rollback && len(due) == 0
	if w.failure != nil || w.atlas.excused() || nothingToDo {
		return
	}
	w.stopClients()
	w.closeHistory()
	complete := w.history
	w.history = recorder{}
	defer func() { w.history = complete }()
	w.recordEpilogue()
	w.finishChanges() // a learner that was just repaired may still be waiting for promotion
	if w.backup != nil && w.failure == nil {
		w.restore()
		w.stopClients()
	}
	if rollback && w.failure == nil && !slices.ContainsFunc(w.Servers, w.atlas.damaged) {
		w.rollBackAll()
		w.stopClients()
	}
	for _, e := range due {
		if w.failure == nil {
			e.Run(w)
		}
	}
	w.endRecording()
}

// announce records the epilogue's next action for failure reports and timelines, which show it as a fault without an
// ID.
func (w *World) announce(format string, args ...any) {
	w.beginStep("epilogue", -1)
	w.tape.fault(plan.Fault{Kind: plan.FaultKind(fmt.Sprintf(format, args...))})
}

// canFailOver reports whether the cluster is uncorrupted, can survive losing its leader, and has an open device to send
// commands.
func (w *World) canFailOver() bool {
	return w.failure == nil && len(w.Checks.Members().Voters) >= 3 &&
		!slices.ContainsFunc(w.Servers, w.atlas.damaged) && len(w.Checks.Ledger.SignedInDevices(0)) > 0
}

// hasNewLeader reports whether a server other than old is the leader and has committed an entry in its term.
func (w *World) hasNewLeader(old *Server) bool {
	s := w.leader()
	return s != nil && s != old && s.FirstCommit == s.LeaderTerm()
}

// plainReplicaKnobs returns the default tuning parameters for replicas, but keeps the given values of those that must
// not change during a run.
func plainReplicaKnobs(k *plan.Knobs) plan.Knobs {
	plain := plan.DefaultKnobs()
	plain.MaxQueue = k.MaxQueue
	plain.Lease = k.Lease
	plain.MaxDevices = k.MaxDevices
	plain.DigestEvery = k.DigestEvery
	plain.PurgeAfter = k.PurgeAfter
	plain.Sizes = k.Sizes
	plain.SurveyWait = k.SurveyWait
	return plain
}

// stopClients stops all clients without recording anything in the history.
func (w *World) stopClients() {
	for _, c := range w.Clients {
		c.up = false
		c.ops = nil
		c.feed = feedState{}
		c.HangUp()
	}
}

// waitUntilCaughtUp runs until all replicas follow one leader and have applied its whole log. It reports whether the run is still
// passing.
func (w *World) waitUntilCaughtUp() bool {
	if !w.runUntil(time.Minute, w.allCaughtUp) {
		w.fail("liveness",
			"after a minute without faults or clients, there is still no leader whose whole log every server has applied")
	}
	return w.failure == nil
}

func (w *World) allCaughtUp() bool {
	lead := w.leader()
	return lead != nil && len(w.Checks.Calls[lead.ID]) == 0 && !slices.ContainsFunc(w.members(), func(s *Server) bool {
		keepsUp := s.Up && s.Status.Raft.Role.Leader == lead.ID && s.Status.Applied == lead.Status.Raft.Last.Index
		return s.Halted == "" && (!keepsUp || s.Status.Quarantine != "")
	})
}

// shutDown crashes all replicas and drops all pending events and packets.
func (w *World) shutDown() {
	for _, s := range w.Servers {
		s.crash()
	}
	w.queue = queue{births: w.queue.births}
	w.operators.open = nil // their retries were in the event queue
	w.everyLink(func(l *link) { *l = link{from: l.from, to: l.to, packets: l.packets} })
}

func (w *World) restartAll() {
	w.shutDown()
	for _, s := range w.Servers {
		s.start()
	}
}
