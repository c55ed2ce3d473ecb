package world

import (
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// The faults in this file are triggered by coverage points, because random timing rarely hits a narrow window.

// trigger is a coverage point that a fault can wait for. The fault fires at one of its first nth occurrences.
type trigger struct {
	mark plan.Mark
	nth  int
}

func moments() []trigger {
	return []trigger{{coverage.ElectionWon, 6}, {coverage.LeaderUnsaved, 4}, {coverage.LeaderCommitted, 4},
		{coverage.LeaderDeposed, 4}, {coverage.CampaignBegun, 6}, {coverage.VoteUnsaved, 8},
		{coverage.VoteSent, 8}, {coverage.SaveUnreported, 300}, {coverage.TransferBegun, 2}, {coverage.ReadWaiting, 60},
		{coverage.SnapshotSending, 4}, {coverage.SnapshotHalf, 4},
		{coverage.SnapshotInstalling, 4}}
}

func aimRandomTrigger(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
	m := moments()[r.UpTo(len(moments()))]
	f.On = plan.ThatOne
	f.When = m.mark
	f.Nth = r.LogUpTo(m.nth)
	f.At /= 4 // arm it early, to leave time for the trigger
}

func aimSnapshotInstall(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
	f.On = plan.ThatOne
	f.When = coverage.SnapshotInstalling
	f.Nth = r.LogUpTo(4)
	f.At /= 4
}

// at returns a function that configures a fault to wait for a coverage point. The fault hits the participant that
// reaches the point, at one of its first n occurrences.
func at(m plan.Mark, n int) func(*plan.Roll, *plan.Plan, *plan.Fault) {
	return func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.On = plan.ThatOne
		f.When = m
		f.Nth = r.LogUpTo(n)
		f.At = f.At / 2
	}
}

// TriggeredFaults returns the feature for faults that wait for a coverage point.
func TriggeredFaults() Feature {
	return Feature{Name: "triggered faults", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.CrashWhen, Aim: aimRandomTrigger, Times: 2}, (*World).injectCrash},
		{plan.FaultSpec{Kind: plan.PauseWhen, Aim: aimRandomTrigger}, func(w *World, f plan.Fault) {
			w.pause(w.serverOf(f), time.Duration(f.For))
		}},
		{plan.FaultSpec{Kind: plan.IsolateWhen, Aim: aimRandomTrigger}, func(w *World, f plan.Fault) {
			w.isolate(w.serverOf(f), f)
		}},
		{plan.FaultSpec{Kind: plan.CrashMidway, Aim: aimServerOrRole}, func(w *World, f plan.Fault) {
			if s := w.serverOf(f); s.Up {
				s.midwayCrash = &f
			}
		}},
		{plan.FaultSpec{Kind: plan.Orphan, Aim: aimSnapshotInstall,
			Shortest: 300 * time.Millisecond}, func(w *World, f plan.Fault) {
			w.serverOf(f).stall(f)
			if lead := w.leader(); lead != nil {
				w.kill(lead, time.Duration(f.For))
			}
		}},
	}}
}

// dieMidway drops a random part of a step's output if a CrashMidway fault is armed, and reports whether it did. The
// parts of an output may be performed in any order, so any subset could precede a crash.
func (s *Server) dieMidway() bool {
	f := s.midwayCrash
	out := &s.Out
	if f == nil || s.w.healed || (out.Save == nil && len(out.Replies) == 0) {
		return false
	}
	s.midwayCrash = nil
	r := s.w.dice.Roll(lifePurpose, 1<<57|f.ID)
	out.Sends = out.Sends[:r.UpTo(len(out.Sends)+1)]
	if r.UpTo(2) == 0 {
		out.Save = nil
	}
	if r.UpTo(2) == 0 {
		out.Attached = nil
		out.Pushes = nil
		out.Closings = nil
		out.Replies = nil
	}
	s.w.Mark(coverage.DiedMidway, s.Name)
	return true
}
