package world

import (
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// beforeRollback returns a run in which the victim is about to be rolled back by half a second. The third server has
// been down for that time and restarts with the victim, so holder has the only other copy of the latest commits.
func beforeRollback(t *testing.T, ofLeader bool) (w *World, holder *Server) {
	t.Helper()
	w = underWay(t, 7, func(p *plan.Plan) {
		p.Newest = true
		p.Older = nil
		p.Unstruck = []plan.FaultKind{plan.OldImage}
	})
	victim := w.leader()
	holder = follower(w)
	if !ofLeader {
		victim, holder = holder, victim
	}
	committed := len(w.Checks.Log)
	w.kill(w.server(6-victim.ID-holder.ID), 550*time.Millisecond)
	w.strike(plan.Fault{ID: 1, Kind: plan.OldImage, On: victim.Name, For: plan.Span(500 * time.Millisecond)})
	w.run(w.now + 499*time.Millisecond)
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
			w.strike(plan.Fault{ID: 2, Kind: kind, On: holder.Name, For: plan.Span(5 * time.Second)})
			w.run(w.now + 6*time.Second)
			w.recover()
			if w.failure != nil {
				t.Errorf("rollback of the leader: %t, %s of the holder: %v", ofLeader, kind, w.failure)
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
	holder.crash()
	w.run(w.now + 2*time.Second)
	if r := w.Result(); r.Failure != nil || r.Stats.Marks[coverage.RollbackUndetectable] != 1 {
		t.Errorf("failure %v, excused %d times", r.Failure, r.Stats.Marks[coverage.RollbackUndetectable])
	}
}

func TestTwoServersStartWithoutTheThird(t *testing.T) {
	for silent, limit := range map[bool]time.Duration{false: time.Second, true: 12 * time.Second} {
		w := underWay(t, 7, func(p *plan.Plan) { p.Knobs.SurveyWait = plan.Span(10 * time.Second) })
		third := w.leader()
		for _, s := range w.Servers {
			if s != third {
				w.kill(s, 50*time.Millisecond)
			}
		}
		if silent {
			w.pause(third, time.Hour)
		} else {
			third.crash()
		}
		if !w.runUntil(limit, func() bool { return w.hasNewLeader(third) }) {
			t.Errorf("the third is silent: %t: no leader after %v; %v", silent, limit, w.failure)
		}
	}
}
