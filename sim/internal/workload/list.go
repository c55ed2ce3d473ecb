// Package workload defines what simulated clients and operators do. Each feature has its own file and an entry in
// list.go.
package workload

import (
	"parley/sim/internal/fault"
	"parley/sim/internal/scenario"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Features returns all features, in the order in which their faults are drawn, their Mix functions are applied and
// their epilogues run. Add new features at the end, so that existing seeds keep the rest of their plans.
func Features() []world.Feature {
	return []world.Feature{
		fault.Crashes(),
		fault.TriggeredFaults(),
		fault.ClockFaults(),
		fault.NetworkFaults(),
		fault.VoteFaults(),
		fault.DiskFaults(),
		fault.LyingDisks(),
		fault.ExactCrashes(),
		fault.ClientCrashes(),
		fault.StallsUnderLoad(),
		scenario.DeposedLeaders(),
		scenario.TimedFailovers(),
		scenario.DegradedMajorities(),
		fault.TimedCorruption(),
		scenario.ClusterAging(),
		scenario.Restores(),
		fault.MemberChanges(),
		scenario.ClusterRollbacks(),

		roomsFeature(),
		messagesFeature(),
		sessionsFeature(),
		protocolFeature(),
		administrationFeature(),
		searchFeature(),
		fault.MembershipMistakes(),
		fault.PartitionsDuringChanges(),
		scenario.TimedMembershipChanges(),
		fault.Downgrades(),
		fault.HardToRepairCorruption(),
		certificatesFeature(),
		continuousBackupFeature(),
		scenario.RepeatedRestores(),
		chatFuzzFeature(),
		conversationFeature(),
		filesFeature(),
		fault.FileFaults(),
		scenario.BucketOutage(),
		notificationsFeature(),
		fault.NotificationFaults(),
		scenario.PushOutages(),
		emailEpilogueFeature(),
		erasureFeature(),
		fault.ErasureFaults(),
		importsFeature(),
		botsFeature(),
		scheduledFeature(),
		fault.ScheduledItemFaults(),
		scenario.ScheduledItems(),
		scenario.Successors(),
		fault.IdentifierCollisions(),
		jobsFeature(),
		signInFeature(),
		fault.ProviderFaults(),
		fault.ClientStalls(),
		fault.ValueReuse(),
		fault.CommandFocus(),
		sizesFeature(),
		fault.MinLevelFaults(),
		fault.Upgrades(),
		fault.PartialServiceOutages(),
		fault.ServerRollbacks(),
		fault.UnattendedRecovery(),
		emailFeature(),
		scenario.TimedRestarts(),
		interactionsFeature(),
		movesFeature(), // no later feature may replace operations
		fault.Forwarding(),
		// These epilogues replace the cluster, so they must follow those that use it.
		swarmFeature(),
		scenario.HeldMembershipChanges(),
		scenario.Incidents(),
		fault.FollowUps(),
	}
}

func init() { plan.Register(world.CatalogOf(Features())) }
