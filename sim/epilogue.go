package sim

import (
	"fmt"
	"slices"
	"time"
)

// epilogue is what a world goes through when its history is complete: a restore (restore.go), a rollback (rollback.go), a
// deposed leader (depose.go), timed failovers (failover.go) and old age (days.go). The judge sees none of it; all other checkers go on.
func (w *world) epilogue() {
	deposed, rollback := w.stats.Faults[Depose] > 0, w.stats.Faults[clusterRollback] > 0
	if w.failure != nil || w.plan.Beyond || w.atlas.excused() || w.backup == nil && w.aged == 0 && !deposed && !rollback && !w.plan.Failovers {
		return
	}
	w.dismiss()
	w.close()
	complete := w.history
	w.history = recorder{}
	defer func() { w.history = complete }()
	if w.backup != nil {
		w.restore()
		w.dismiss()
	}
	if rollback && w.failure == nil && !slices.ContainsFunc(w.servers, w.atlas.damaged) {
		w.rollBackAll()
		w.dismiss()
	}
	if deposed && w.canFailOver() {
		w.depose()
	}
	if w.plan.Failovers && w.canFailOver() {
		w.timeFailovers()
	}
	if w.aged > 0 && w.failure == nil {
		w.growOld()
	}
}

// announce tells cards and pages what the epilogue does next. To them it is a fault without an id.
func (w *world) announce(format string, args ...any) {
	w.tape.begin(w, "epilogue", -1)
	w.tape.fault(Fault{Kind: FaultKind(fmt.Sprintf(format, args...))})
}

// canFailOver says that the cluster is whole, could go on without its leader, and has a device to give commands.
func (w *world) canFailOver() bool {
	return w.failure == nil && len(w.checks.members().Voters) >= 3 && !slices.ContainsFunc(w.servers, w.atlas.damaged) && len(w.checks.ledger.open(0)) > 0
}

// succeeded says that another leads, and has committed an entry.
func (w *world) succeeded(old *server) bool {
	s := w.leader()
	return s != nil && s != old && s.firstCommit == s.leads()
}

// plainReplicas are plain knobs, but for those that are fixed at the cluster's birth.
func (k *Knobs) plainReplicas() Knobs {
	plain := plainKnobs()
	plain.MaxQueue, plain.Lease, plain.MaxDevices, plain.DigestEvery = k.MaxQueue, k.Lease, k.MaxDevices, k.DigestEvery
	return plain
}

// dismiss ends all clients without a word in the history.
func (w *world) dismiss() {
	for _, c := range w.clients {
		c.up, c.ops, c.feed = false, nil, subscription{}
		c.hangUp()
	}
}

// calm waits until all replicas follow one leader and have applied its whole log, and says that nothing was found.
func (w *world) calm() bool {
	if !w.runUntil(time.Minute, w.agreed) {
		w.fail("liveness", "a minute without faults or clients, and there is no leader whose log all have applied")
	}
	return w.failure == nil
}

func (w *world) agreed() bool {
	lead := w.leader()
	return lead != nil && len(lead.calls) == 0 && !slices.ContainsFunc(w.members(), func(s *server) bool {
		return s.halted == "" && (!s.up || s.status.Raft.Role.Leader != lead.id || s.status.Applied != lead.status.Raft.Last.Index || s.status.Quarantine != "")
	})
}

// shutDown ends all replicas, and drops what is under way.
func (w *world) shutDown() {
	for _, s := range w.servers {
		s.crash()
	}
	w.queue = queue{births: w.queue.births}
	w.everyLink(func(l *link) { *l = link{from: l.from, to: l.to, packets: l.packets} })
}

func (w *world) restartAll() {
	w.shutDown()
	for _, s := range w.servers {
		s.start()
	}
}
