package fault

import (
	"time"

	"parley/sim/internal/cluster"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Crashes returns the feature that crashes, restarts and pauses servers and clients.
func Crashes() world.Feature {
	return world.Feature{Name: "crashes", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.Crash, Aim: aimServerOrRole}, Inject: injectCrash},
		{Spec: plan.FaultSpec{Kind: plan.CrashLeader, Aim: aimLeader}, Inject: injectCrash},
		{Spec: plan.FaultSpec{Kind: plan.CrashLoop, Aim: aimServerOrRole, Shortest: 300 * time.Millisecond},
			Inject: crashLoop},
		{Spec: plan.FaultSpec{Kind: plan.KillWinners, Aim: Nobody, Shortest: time.Second,
			Lasting: 1}, Inject: (*world.World).KillWinners},
		{Spec: plan.FaultSpec{Kind: plan.Rolling, Aim: Nobody, Shortest: 200 * time.Millisecond}, Inject: rollingRestart},
		{Spec: plan.FaultSpec{Kind: plan.PowerCut, Aim: Nobody}, Inject: func(w *world.World, f plan.Fault) {
			for _, s := range w.Servers {
				r := w.Dice.Roll(cluster.LifePurpose, f.ID<<8|uint64(s.ID))
				w.Kill(s, time.Duration(f.For)+r.Between(0, 50*time.Millisecond))
				s.LosePower()
			}
		}},
		{Spec: plan.FaultSpec{Kind: plan.Pause, Aim: aimServerOrRole}, Inject: func(w *world.World, f plan.Fault) {
			w.Pause(w.ServerOf(f), time.Duration(f.For))
		}},
		{Spec: plan.FaultSpec{Kind: plan.PauseLeader, Aim: aimLeader,
			Shortest: 250 * time.Millisecond}, Inject: func(w *world.World, f plan.Fault) {
			w.Pause(w.ServerOf(f), time.Duration(f.For))
		}},
		// The suspension lasts long enough to elect a successor.
		{Spec: plan.FaultSpec{Kind: plan.Suspend, Aim: aimLeader, Shortest: 250 * time.Millisecond, Times: 2},
			Inject: suspendMachine},
		{Spec: plan.FaultSpec{Kind: plan.Resign, Aim: aimServerOrRole}, Inject: func(w *world.World, f plan.Fault) {
			w.Stop(w.ServerOf(f), time.Duration(f.For))
		}},
		{Spec: plan.FaultSpec{Kind: plan.ClientCrash, Aim: aimRandomClient}, Inject: func(w *world.World, f plan.Fault) {
			w.Pool.KillClient(w.Pool.ClientOf(f), time.Duration(f.For))
		}},
	}}
}

func injectCrash(w *world.World, f plan.Fault) { w.Kill(w.ServerOf(f), time.Duration(f.For)) }

func crashLoop(w *world.World, f plan.Fault) {
	s := w.ServerOf(f)
	end := w.Now() + time.Duration(f.For)
	r := w.Dice.Roll(cluster.LifePurpose, 1<<59|f.ID)
	var again func()
	again = func() {
		if w.Healed() || w.Now() > end {
			return
		}
		w.Kill(s, r.Between(time.Millisecond, 100*time.Millisecond))
		w.After(r.Between(20*time.Millisecond, 300*time.Millisecond), "crash-loop", f.ID, again)
	}
	again()
}

func rollingRestart(w *world.World, f plan.Fault) {
	gap := time.Duration(f.For) / time.Duration(len(w.Servers))
	for i, s := range w.Shuffled(f) {
		r := w.Dice.Roll(cluster.LifePurpose, 1<<60|f.ID<<8|uint64(s.ID))
		w.After(time.Duration(i)*gap, "rolling", f.ID, func() {
			switch {
			case w.Healed():
			case f.ID%2 == 0:
				w.Stop(s, r.Between(gap/2, gap))
			default:
				w.Kill(s, r.Between(gap/2, gap))
			}
		})
	}
}

func suspendMachine(w *world.World, f plan.Fault) {
	s := w.ServerOf(f)
	if !s.Up || s.Paused {
		return
	}
	s.StopMonotonicClock()
	w.Pause(s, time.Duration(f.For))
	// Packets in flight still arrive and are queued, so that an old acknowledgement is processed after a new request.
	cut := f
	cut.For += plan.Span(w.Dice.Roll(cluster.LinkPurpose, f.ID).Between(0, 400*time.Millisecond))
	w.After(20*time.Millisecond, "cut", f.ID, func() { w.Isolate(s, cut) })
}

// ExactCrashes returns the feature that crashes a replica at an exact crash point. Generated plans never use it.
func ExactCrashes() world.Feature {
	return world.Feature{Name: "exact crashes", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.Die, Aim: aimServerWithArg(int(plan.RemainsKinds)),
			ByHand: true}, Inject: func(w *world.World, f plan.Fault) {
			if s := w.ServerOf(f); s.Up {
				s.AbandonInFlightSave(plan.Remains(f.Arg % uint64(plan.RemainsKinds)))
				w.Kill(s, time.Duration(f.For))
			}
		}},
	}}
}

// UnattendedRecovery returns the feature that requires recovery without an operator. Only one plan in four has it,
// because the liveness phase then starts with a cluster that has already settled.
func UnattendedRecovery() world.Feature {
	spec := plan.FaultSpec{Kind: world.Unattended, Aim: Nobody, ByHand: true, AddedByMutator: true}
	return world.Feature{
		Name:   "unattended recovery",
		Marks:  []plan.Mark{world.UnattendedOlder, world.UnattendedCorrupt},
		Faults: []world.FaultType{{Spec: spec, Inject: func(*world.World, plan.Fault) {}}},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(4) == 0 {
				p.Faults = append(p.Faults, plan.Fault{ID: plan.HashText(string(world.Unattended)) >> 16, Kind: world.Unattended})
			}
		},
	}
}
