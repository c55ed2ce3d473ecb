package fault

import (
	"time"

	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

func clientTriggers() []trigger {
	return []trigger{{coverage.OutboxWriting, 40}, {coverage.OutboxUntold, 40}, {coverage.CommandSent, 40},
		{coverage.AnswerUnsaved, 40}, {coverage.GivenUp, 1}, {coverage.EventUnacked, 20}}
}

// ClientCrashes returns the feature that crashes clients between two steps.
func ClientCrashes() world.Feature {
	return world.Feature{Name: "client crashes", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.ClientCrashWhen, Times: 4, Longest: 300 * time.Millisecond, Client: true,
			Aim: func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
				m := clientTriggers()[r.UpTo(len(clientTriggers()))]
				f.On = plan.ThatOne
				f.When = m.mark
				f.Nth = r.LogUpTo(m.maxNth)
			}},
			Inject: func(w *world.World, f plan.Fault) { w.Pool.KillClient(w.Pool.ClientOf(f), time.Duration(f.For)) }},
		{Spec: plan.FaultSpec{Kind: plan.ClientDie, Aim: aimRandomClient, ByHand: true},
			Inject: onClients((*client.Pool).KillClientDuringSave)},
	}}
}

// Forwarding returns the feature in which followers forward commands.
func Forwarding() world.Feature {
	aim := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		aimRandomClient(r, p, f)
		f.Arg = uint64(r.UpTo(2))
	}
	spec := plan.FaultSpec{Kind: client.LeaderUnreachable, Aim: aim, ByHand: true, AddedByMutator: true}
	return world.Feature{
		Name:   "forwarding",
		Faults: []world.FaultType{{Spec: spec, Inject: onClients((*client.Pool).CutClientFromLeader)}},
		Marks:  []plan.Mark{client.CommandForwarded, client.ForwardingFailed, client.AttemptRecalled},
		// The cluster stays available, so these faults don't count against a lite plan's budget.
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if p.Voters == 1 || r.UpTo(3) > 0 {
				return
			}
			for i := range uint64(3) {
				f := plan.Fault{ID: 1<<28 + 1<<22 + i, Kind: client.LeaderUnreachable,
					At:  plan.Span(r.Between(time.Second, time.Duration(p.Chaos)*3/4)),
					For: plan.Span(r.Between(time.Second, 3*time.Second))}
				aim(r, p, &f)
				p.Faults = append(p.Faults, f)
			}
		},
	}
}

// ClientStalls returns the feature that stalls client applications, which then act on outdated state.
func ClientStalls() world.Feature {
	spec := plan.FaultSpec{Kind: client.ClientStall, Aim: aimRandomClient, ByHand: true, AddedByMutator: true}
	return world.Feature{Name: "stalls", Mix: addStalls,
		Marks:  []plan.Mark{client.CallAfterStall, client.AckAfterStall, client.AckOfOldFeed, client.FeedOutlivesCluster},
		Faults: []world.FaultType{{Spec: spec, Inject: onClients((*client.Pool).StallClient)}}}
}

// addStalls stalls most clients in half of the plans, and in every plan with a restore or a rollback.
func addStalls(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(2) == 0 && !p.Has(plan.BackupRestore) && !p.Has(plan.ClusterRollback) {
		return
	}
	for i := range uint64(p.Clients + 1) {
		chaos := time.Duration(p.Chaos)
		f := plan.Fault{ID: 1<<27 + i, Kind: client.ClientStall, At: plan.Span(r.Between(0, chaos*2/3)),
			For: plan.Span(chaos / time.Duration(2+r.LogUpTo(64))), Arg: cluster.Bit(r.UpTo(4) == 0)}
		aimRandomClient(r, p, &f)
		p.Faults = append(p.Faults, f)
	}
}

// AddImportFaults adds faults that crash or isolate the leader during a batch of messages, and when an imported
// conversation appears.
func AddImportFaults(p *plan.Plan, r *plan.Roll) {
	addLeaderFaultsAt(p, r, coverage.MessageImported, coverage.MessageImported, coverage.RoomImported)
}

// AddPostFaults adds faults that crash or isolate the leader just after a post commits, before all servers know that.
func AddPostFaults(p *plan.Plan, r *plan.Roll) {
	addLeaderFaultsAt(p, r, coverage.HookPosted, coverage.HookPosted, coverage.BotPosted, coverage.BotCommanded)
}

// AddInteractionFaults makes the leader fail just as a click, slash command, submission or claim is committed.
func AddInteractionFaults(p *plan.Plan, r *plan.Roll) {
	addLeaderFaultsAt(p, r, coverage.ButtonClicked, coverage.ButtonClicked, coverage.SlashCommandRun,
		coverage.FormSubmitted, coverage.InteractionClaimed)
}
