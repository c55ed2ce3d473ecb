package world

import (
	"strings"
	"time"

	lin "parley/linearizability"
	"parley/sim/internal/cluster"
	"parley/sim/internal/load"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// newLoad creates the cluster for a plan with a Load. Package load has its own servers and clients, and shares only the
// event queue and the run's records.
func (w *World) newLoad() *load.Cluster {
	return load.New(&w.Plan, load.Host{
		Now: func() time.Duration { return w.Now() }, After: w.After, RunUntil: w.RunUntil,
		Fail: w.failUnderLoad, CountCheck: w.Checks.Looked, Tape: w.Tape, Stats: &w.Stats,
		FaultInjected: func(f plan.Fault) {
			w.pinned = append(w.pinned, f)
			w.Stats.Faults[f.Kind]++
			w.RecordFault(f)
		},
	})
}

// loadResult returns the result of a load run. Its history is empty, because there are too many calls to check.
func (w *World) loadResult() result.Result {
	r := result.Result{Plan: w.Plan, Pinned: w.Plan, Trace: uint64(w.Trace), Stats: w.Statistics(), Failure: w.Failure()}
	r.Pinned.Faults = w.pinned
	r.Stopped = w.StateBeforeFailure()
	r.Stats.Elections = w.Stats.Elections
	r.History = &lin.History{Meta: w.historyMeta()}
	r.Story = append(w.loadCluster.EventLog(), w.loadCluster.State()...)
	if f := r.Failure; f != nil && f.Checker == cluster.StoppedByCaller {
		r.Failure = nil
		r.Stopped = strings.Join(w.loadCluster.State(), "\n") + "\n"
	}
	return r
}

func (w *World) failUnderLoad(checker, format string, args ...any) {
	if w.Failed() {
		return
	}
	w.Fail(checker, format, args...)
	if f := w.Failure(); f != nil {
		f.Past = w.loadCluster.EventLog()
		f.State = w.loadCluster.State()
	}
}
