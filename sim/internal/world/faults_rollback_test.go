package world

import (
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// beforeRollback returns a run in which the victim is about to be rolled back by half a second. The third server has
// been down for that time and restarts with the victim, so holder has the only other copy of the latest commits.
func beforeRollback(t *testing.T, ofLeader bool) (w *World, holder *cluster.Server) {
	t.Helper()
	w = underWay(t, 7, func(p *plan.Plan) {
		p.Newest = true
		p.Older = nil
		p.Unstruck = []plan.FaultKind{plan.OldImage}
	})
	victim := w.Leader()
	holder = follower(w)
	if !ofLeader {
		victim, holder = holder, victim
	}
	committed := len(w.Checks.Log)
	w.Kill(w.Server(6-victim.ID-holder.ID), 550*time.Millisecond)
	w.Strike(plan.Fault{ID: 1, Kind: plan.OldImage, On: victim.Name, For: plan.Span(500 * time.Millisecond)})
	w.Run(w.Now() + 499*time.Millisecond)
	if len(w.Checks.Log) == committed {
		t.Fatal("nothing was committed after the snapshot")
	}
	return w, holder
}

func TestRollbackLosesNothingWhileTheHolderRuns(t *testing.T) {
	tier.Slow(t)
	for _, ofLeader := range []bool{true, false} {
		for _, kind := range []plan.FaultKind{plan.Pause, plan.Stall, plan.Isolate} {
			w, holder := beforeRollback(t, ofLeader)
			w.Strike(plan.Fault{ID: 2, Kind: kind, On: holder.Name, For: plan.Span(5 * time.Second)})
			w.Run(w.Now() + 6*time.Second)
			w.Recover()
			if w.Failed() {
				t.Errorf("rollback of the leader: %t, %s of the holder: %v", ofLeader, kind, w.Failure())
			}
			for _, s := range w.Servers {
				if s.Up && s.HasLostData {
					t.Errorf("rollback of the leader: %t, %s of the holder: n%d is still exempt", ofLeader, kind, s.ID)
				}
			}
		}
	}
}

func TestRollbackIsExcusedWhileTheHolderIsDown(t *testing.T) {
	w, holder := beforeRollback(t, true)
	holder.Crash()
	w.Run(w.Now() + 2*time.Second)
	if r := w.Result(); r.Failure != nil || r.Stats.Marks[coverage.RollbackUndetectable] != 1 {
		t.Errorf("failure %v, excused %d times", r.Failure, r.Stats.Marks[coverage.RollbackUndetectable])
	}
}

func TestTwoServersStartWithoutTheThird(t *testing.T) {
	for silent, limit := range map[bool]time.Duration{false: time.Second, true: 12 * time.Second} {
		w := underWay(t, 7, func(p *plan.Plan) { p.Knobs.SurveyWait = plan.Span(10 * time.Second) })
		third := w.Leader()
		for _, s := range w.Servers {
			if s != third {
				w.Kill(s, 50*time.Millisecond)
			}
		}
		if silent {
			w.Pause(third, time.Hour)
		} else {
			third.Crash()
		}
		if !w.RunUntil(limit, func() bool { return w.HasNewLeader(third) }) {
			t.Errorf("the third is silent: %t: no leader after %v; %v", silent, limit, w.Failure())
		}
	}
}
