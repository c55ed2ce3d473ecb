// Package workload defines what simulated clients and operators do. Each feature has its own file and an entry in
// list.go.
package workload

import (
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Features returns all features, in the order in which their faults are drawn, their Mix functions are applied and
// their epilogues run. Add new features at the end, so that existing seeds keep the rest of their plans.
func Features() []world.Feature {
	return []world.Feature{
		world.Crashes(),
		world.TriggeredFaults(),
		world.ClockFaults(),
		world.NetworkFaults(),
		world.VoteFaults(),
		world.DiskFaults(),
		world.LyingDisks(),
		world.ExactCrashes(),
		world.ClientCrashes(),
		world.StallsUnderLoad(),
		world.DeposedLeaders(),
		world.TimedFailovers(),
		world.DegradedMajorities(),
		world.TimedDamage(),
		world.Aging(),
		world.Restores(),
		world.MemberChanges(),
		world.Rollbacks(),

		roomsFeature(),
		messagesFeature(),
		sessionsFeature(),
		protocolFeature(),
		administrationFeature(),
		searchFeature(),
		world.WrongJoins(),
		world.SplitsInChanges(),
		world.TimedChanges(),
		world.Downgrades(),
		world.Repairs(),
		certificatesFeature(),
		continuousBackupFeature(),
		world.RepeatedRestores(),
		chatFuzzFeature(),
		world.FocusedFuzz(),
		conversationFeature(),
		filesFeature(),
		world.FileFaults(),
		notificationsFeature(),
		world.NotificationFaults(),
		emailEpilogueFeature(),
		erasureFeature(),
		world.ErasureFaults(),
		importsFeature(),
		botsFeature(),
		scheduledFeature(),
		world.ScheduledItemFaults(),
		world.Successors(),
		world.Collisions(),
		jobsFeature(),
		signInFeature(),
		world.ProviderFaults(),
		world.Stalls(),
		world.OldValues(),
		world.Focuses(),
		sizesFeature(),
		world.MinLevelFaults(),
		world.Upgrades(),
		world.UnevenOutages(),
		world.ServerRollbacks(),
		world.UnattendedRecovery(),
		emailFeature(),
		world.TimedRestarts(),
		interactionsFeature(),
		movesFeature(), // no later feature may replace operations
		world.Forwarding(),
		// These epilogues replace the cluster, so they must follow those that use it.
		swarmFeature(),
		world.HeldChanges(),
		world.Incidents(),
	}
}

func init() { plan.Register(world.CatalogOf(Features())) }
