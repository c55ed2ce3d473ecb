package fault

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// A bug in a rare state often does no harm unless a restart, a change of leader or a sign-out happens while that state
// lasts. Random faults seldom come at the right time, so in half of the plans such an event follows the first few rare
// coverage points. A new point counts as rare. Package chatfuzz does the same for the final phase.

// signOut signs out all devices of the account that has sent the latest committed command.
const signOut plan.FaultKind = "sign-out"

// maxFollowUps is the number of rare states in the fault phase that get a follow-up. Few runs enter more.
const maxFollowUps = 8

// FollowUps returns the feature that disrupts a run soon after it has entered a rare state.
func FollowUps() world.Feature {
	spec := plan.FaultSpec{Kind: signOut, Aim: Nobody, ByHand: true, AddedByMutator: true}
	return world.Feature{Name: "follow-ups", Mix: addFollowUps, Marks: []plan.Mark{coverage.RareState},
		Faults: []world.FaultType{{Spec: spec, Inject: signOutLatestSender}}}
}

func addFollowUps(p *plan.Plan, r *plan.Roll) {
	if p.FollowUps = r.UpTo(2) == 0; !p.FollowUps {
		return
	}
	for n := range maxFollowUps {
		f := drawFollowUp(p, r)
		f.ID = 1<<28 + 1<<24 + uint64(n)
		f.When = coverage.RareState
		f.Nth = n + 1
		p.Faults = append(p.Faults, f)
	}
}

// drawFollowUp returns a fault that comes immediately, after about one commit, or once the servers have saved the rows
// that the rare state changed. In the last case, a restarted server loads the state instead of replaying the log.
func drawFollowUp(p *plan.Plan, r *plan.Roll) plan.Fault {
	const ms = time.Millisecond
	after := []plan.Span{0, plan.Span(r.Between(0, 50*ms)), p.Knobs.Effects + plan.Span(r.Between(0, 300*ms))}[r.UpTo(3)]
	down := plan.Span(r.Between(ms, 100*ms))
	switch r.UpTo(4) {
	case 0: // skipped unless a server has reached the point
		return plan.Fault{Kind: plan.CrashWhen, On: plan.ThatOne, After: after, For: down}
	case 1:
		return plan.Fault{Kind: plan.CrashWhen, On: plan.TheLeader, After: after, For: down}
	case 2: // the old leader keeps its memory
		return plan.Fault{Kind: plan.IsolateWhen, On: plan.TheLeader, After: after, For: down + plan.Span(400*ms)}
	}
	return plan.Fault{Kind: signOut}
}

func signOutLatestSender(w *world.World, f plan.Fault) {
	lead := w.Leader()
	if lead == nil {
		return
	}
	for _, e := range slices.Backward(w.Checks.Ledger.Executed) {
		if d := w.Model().Device(chat.DeviceID(e.Device)); d != nil {
			lead.Operate(w.Dice.Roll(cluster.LifePurpose, 1<<55|f.ID), chat.EndDevices{Name: d.Account.Name, All: true})
			return
		}
	}
}
