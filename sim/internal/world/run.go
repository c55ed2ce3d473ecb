package world

import (
	"io"
	"slices"
	"time"

	"parley/sim/internal/callers"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Run executes a plan. Unless c.Panics is set, any panic becomes the run's failure, even while the run is being set up
// or its history is being checked.
func Run(p plan.Plan, c Config) (r result.Result) {
	var w *World
	defer func() {
		if c.Panics {
			return
		}
		panicValue := recover()
		if panicValue == nil {
			return
		}
		r = result.Result{Plan: p, Pinned: p, Failure: cluster.PanicFailure(panicValue, callers.PanicStack(), c.Without)}
		if w == nil {
			if c.Tape != nil { // reports need a step in which the failure appears
				c.Tape.Begin(tape.Step{Cause: -1, Name: "begin"})
				c.Tape.Tell(tape.Fact{Kind: tape.FactBroken, Text: r.Failure.Text})
			}
			return
		}
		r.Stats = w.Statistics()
		r.Failure.At = w.Now()
		r.Failure.Event = w.Stats.Events
		if f := w.Failure(); f != nil && f.Checker != cluster.StoppedByCaller && f.Checker != cluster.OutsideGuarantees {
			r.Failure = f // the panic is probably a consequence of this failure
		}
	}()
	w = New(p, c)
	w.Live()
	return w.Result()
}

// Live runs the four phases in order: chaos, liveness, convergence and the epilogue. After a failure, no further event
// is processed. A panic becomes the run's failure.
func (w *World) Live() {
	defer w.CatchPanic()
	defer w.Outliner.EndStep()
	w.beginPhase("chaos")
	if w.loadCluster != nil {
		w.loadCluster.Run()
		return
	}
	w.Run(time.Duration(w.Plan.Chaos))
	w.beginPhase("liveness")
	w.recoverUnattended()
	w.duty() // runs the plan's liveness phases; see liveness.go
	w.beginPhase("convergence")
	w.Recover()
	w.beginPhase("epilogue")
	w.Upgrades.CancelAutomaticUpgrade() // some epilogues found a new cluster, and choose its level themselves
	w.Epilogue()
}

// Record executes the run without its liveness phases and epilogue, and writes the history to file instead of checking
// it.
func (w *World) Record(file io.Writer) result.Result {
	w.History.StreamTo(file, w.historyMeta())
	w.runScripts()
	w.closeHistory()
	if err := w.History.WriteRest(); err != nil {
		w.Fail("file", "%v", err)
	}
	return result.Result{Plan: w.Plan, Trace: uint64(w.Trace), Stats: w.Statistics(), Failure: w.Failure()}
}

// runScripts runs until the clients have finished their scripts, and then lets the cluster converge.
func (w *World) runScripts() {
	defer w.CatchPanic()
	w.RunUntil(time.Duration(w.Plan.Chaos), func() bool {
		return !slices.ContainsFunc(w.Pool.Clients, func(c *client.Client) bool { return !c.HasFinished() })
	})
	w.Recover()
}

// beginPhase records the start of a phase for the timeline.
func (w *World) beginPhase(name string) {
	if !w.Failed() {
		w.Outliner.Phase(name)
	}
}
