package fault

import (
	"time"

	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// The faults in this file are triggered by coverage points, because random timing rarely hits a narrow window.

// trigger is a coverage point that a fault can wait for. The fault fires at a random occurrence between 1 and maxNth.
type trigger struct {
	mark   plan.Mark
	maxNth int
}

func serverTriggers() []trigger {
	return []trigger{{coverage.ElectionWon, 6}, {coverage.LeaderUnsaved, 4}, {coverage.LeaderCommitted, 4},
		{coverage.LeaderDeposed, 4}, {coverage.CampaignBegun, 6}, {coverage.VoteUnsaved, 8},
		{coverage.VoteSent, 8}, {coverage.SaveUnreported, 300}, {coverage.TransferBegun, 2}, {coverage.ReadWaiting, 60},
		{coverage.SnapshotSending, 4}, {coverage.SnapshotHalf, 4},
		{coverage.SnapshotInstalling, 4}}
}

func aimRandomTrigger(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
	m := serverTriggers()[r.UpTo(len(serverTriggers()))]
	f.On = plan.ThatOne
	f.When = m.mark
	f.Nth = r.LogUpTo(m.maxNth)
	f.At /= 4 // arm it early, to leave time for the trigger
}

func aimSnapshotInstall(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
	f.On = plan.ThatOne
	f.When = coverage.SnapshotInstalling
	f.Nth = r.LogUpTo(4)
	f.At /= 4
}

// AimAtMark returns a function that configures a fault to wait for a coverage point. The fault hits the participant
// that reaches the point, at one of its first n occurrences.
func AimAtMark(m plan.Mark, n int) func(*plan.Roll, *plan.Plan, *plan.Fault) {
	return func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.On = plan.ThatOne
		f.When = m
		f.Nth = r.LogUpTo(n)
		f.At = f.At / 2
	}
}

// TriggeredFaults returns the feature for faults that wait for a coverage point.
func TriggeredFaults() world.Feature {
	return world.Feature{Name: "triggered faults", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.CrashWhen, Aim: aimRandomTrigger, Times: 2}, Inject: injectCrash},
		{Spec: plan.FaultSpec{Kind: plan.PauseWhen, Aim: aimRandomTrigger}, Inject: func(w *world.World, f plan.Fault) {
			w.Pause(w.ServerOf(f), time.Duration(f.For))
		}},
		{Spec: plan.FaultSpec{Kind: plan.IsolateWhen, Aim: aimRandomTrigger}, Inject: func(w *world.World, f plan.Fault) {
			w.Isolate(w.ServerOf(f), f)
		}},
		{Spec: plan.FaultSpec{Kind: plan.CrashMidway, Aim: aimServerOrRole}, Inject: onServer((*cluster.Server).ArmMidwayCrash)},
		{Spec: plan.FaultSpec{Kind: plan.Orphan, Aim: aimSnapshotInstall,
			Shortest: 300 * time.Millisecond}, Inject: func(w *world.World, f plan.Fault) {
			w.ServerOf(f).Stall(f)
			if lead := w.Leader(); lead != nil {
				w.Kill(lead, time.Duration(f.For))
			}
		}},
	}}
}

// TriggerMarks returns the coverage points at which triggered faults aim.
func TriggerMarks() (marks []plan.Mark) {
	for _, t := range serverTriggers() {
		marks = append(marks, t.mark)
	}
	return marks
}
