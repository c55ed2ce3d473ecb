package check

import (
	"cmp"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
)

const ofReplay = "replay"

func replayChecker() Checker {
	return Checker{
		Name:   ofReplay,
		Demand: "replaying the committed log produces the same state",
		Begin: func(k *Checks) Hooks {
			return Hooks{Settled: k.checkReplay}
		},
	}
}

// replayEvery makes every second simulation run replay its whole log at the end.
const replayEvery = 2

// checkReplay verifies that applying the whole log from the start produces the state that the replicas have.
func (k *Checks) checkReplay() {
	if k.reporter.Failed() || k.w.Plan().Seed%replayEvery != 0 || len(k.Log) == 0 {
		return
	}
	s := k.unhaltedMembers()[0]
	if m := k.replayLog(s, k.Log); m != nil && hashState(m) != hashState(s.Machine) {
		k.fail(ofReplay, "replaying the committed log produced a state that differs from that of n%d%s",
			s.ID, k.rowDifference(inMemory, s))
	}
}

// replayLog returns a new replica that has applied a committed log from the creation of the cluster on. It returns nil
// if that fails.
func (k *Checks) replayLog(s *view.Server, log []raft.Entry) *replica.Machine {
	k.Looked(ofReplay)
	d := k.w.FirstDisk()
	last := log[len(log)-1]
	d.Log = log[d.Applied:]
	d.Hard = raft.Hard{Term: last.Term, Commit: last.Index}
	m, err := k.replicaFromDisk(s, d)
	if err != nil {
		k.fail(ofReplay, "the committed log is invalid: %v", err)
		return nil
	}
	var out replica.Output
	m.Step(0, replica.Tick{}, &out)
	if m.Status().Applied != last.Index || out.Fatal != "" {
		k.fail(ofReplay, "only %d of %d committed entries could be replayed: %s",
			m.Status().Applied, last.Index, cmp.Or(out.Fatal, "the replica stopped there without an error"))
		return nil
	}
	return m
}
