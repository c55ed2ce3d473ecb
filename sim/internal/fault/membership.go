package fault

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// MemberChanges returns the feature in which operators change the cluster's membership.
func MemberChanges() world.Feature {
	early := func(args ...uint64) func(*plan.Roll, *plan.Plan, *plan.Fault) {
		return func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
			aimServerOrRole(r, p, f)
			if r.UpTo(4) == 0 {
				f.On = plan.TheLeader
			}
			if len(p.Older) > 0 && r.UpTo(2) == 0 { // target an older server before it is upgraded
				f.On = plan.Target(fmt.Sprintf("n%d", p.Older[r.UpTo(len(p.Older))]))
				f.At = f.At / 8
			}
			f.At = f.At / plan.Span(1+r.UpTo(3))
			f.Arg = args[r.UpTo(len(args))]
		}
	}
	return world.Feature{Name: "member changes", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.AddServer, Changes: true, Chance: 600_000,
			Aim: func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
				f.At = f.At / 2
				f.Arg = uint64(r.UpTo(3))
			}}, Inject: func(w *world.World, f plan.Fault) { w.Operators.InviteSpareServers(f, 0, 2-int(f.Arg%2)) }},
		{Spec: plan.FaultSpec{Kind: plan.ReplaceServer, Changes: true, Chance: 700_000, Aim: early(0, 0, 1, 2)},
			Inject: ReplaceServer},
		{Spec: plan.FaultSpec{Kind: plan.RemoveServer, Changes: true, AtMostTwo: true, Aim: early(0, 0, 1, 1, 2, 2, 3)},
			Inject: removeServer},
		{Spec: plan.FaultSpec{Kind: plan.MoveServer, Changes: true, Aim: aimServersToMove}, Inject: MoveServer},
		{Spec: plan.FaultSpec{Kind: plan.LeadServer, Changes: true, Aim: AimRandomServer},
			Inject: func(w *world.World, f plan.Fault) {
				w.Operators.RequestMembershipChange(f, replica.Change{Kind: replica.Lead, IDs: []raft.ID{w.ServerOf(f).ID}}, nil)
			}},
		{Spec: plan.FaultSpec{Kind: plan.CrashInChange, Changes: true, Aim: aimBetweenChangeSteps}, Inject: injectCrash},
		{Spec: plan.FaultSpec{Kind: plan.IsolateInChange, Changes: true, Aim: aimBetweenChangeSteps},
			Inject: func(w *world.World, f plan.Fault) {
				w.Isolate(w.ServerOf(f), f)
			}},
	}}
}

// aimBetweenChangeSteps targets a leader that has just appended a configuration.
func aimBetweenChangeSteps(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
	f.On = plan.ThatOne
	f.At = 0
	f.Nth = r.LogUpTo(3)
	f.When = []plan.Mark{coverage.ConfigAppended, coverage.JointAppended, coverage.JointAppended,
		coverage.FinalAppended}[r.UpTo(4)]
}

// ReplaceServer replaces a server with a spare. See plan.ReplaceServer for the meaning of f.Arg.
func ReplaceServer(w *world.World, f plan.Fault) {
	s := w.ServerOf(f)
	switch {
	case f.Arg == 2:
		wipeDisk(w, f)
	case f.Arg == 1 && w.MayCorrupt(s):
		s.Halted = "its machine is dead"
		s.Crash()
	}
	w.Operators.InviteSpareServers(f, s.ID, 1)
}

// removeServer removes the target, and also the next member if f.Arg is 1. With a higher f.Arg, a minority of the other
// voters is first isolated (2) or runs out of disk space (3).
func removeServer(w *world.World, f plan.Fault) {
	ids := []raft.ID{w.ServerOf(f).ID}
	members := w.Checks.Members().IDs()
	if next := members[(slices.Index(members, ids[0])+1)%len(members)]; f.Arg == 1 && next != ids[0] {
		ids = append(ids, next)
	}
	if f.Arg < 2 {
		w.Operators.Remove(f, ids...)
		return
	}
	voters := w.Voting(w.Shuffled(f))
	minority := (len(voters) - 1) / 2
	others := slices.DeleteFunc(voters, func(s *cluster.Server) bool { return s.ID == ids[0] || s == w.Leader() })
	f.For += plan.Span(3 * timing.ElectionBase)
	for _, s := range others[:min(minority, len(others))] {
		if f.Arg == 2 {
			w.Isolate(s, f)
		} else {
			w.FillDisk(plan.Fault{ID: f.ID, On: s.Name, For: f.For, Arg: cluster.HardSpace - 1})
		}
	}
	afterUnlessHealed(w, 2*timing.ElectionBase, f, func() { w.Operators.Remove(f, ids...) })
}

// aimServersToMove targets a server, or several together in one fault of three.
func aimServersToMove(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	if f.ID%3 == 0 {
		f.Arg = f.ID / 3 % uint64(p.Voters)
	}
}

// MoveServer restarts a server and the next f.Arg servers at new addresses.
func MoveServer(w *world.World, f plan.Fault) {
	for i := range int(min(f.Arg, uint64(len(w.Servers)-1))) + 1 {
		s := w.Servers[(int(w.ServerOf(f).ID)-1+i)%len(w.Servers)]
		if s.Halted != "" {
			continue
		}
		w.Kill(s, time.Duration(f.For))
		s.Self.Address = fmt.Sprintf("host%d-%d:2056", s.ID, f.ID)
		s.Moved = true
	}
}

// afterUnlessHealed calls do after d, unless the fault phase is over by then.
func afterUnlessHealed(w *world.World, d time.Duration, f plan.Fault, do func()) {
	w.After(d, "change", f.ID, func() {
		if !w.Healed() {
			do()
		}
	})
}
