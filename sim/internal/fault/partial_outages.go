package fault

import (
	"slices"
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// PartialServiceOutages returns the feature that makes external services fail for some users. It must be listed after
// the features that use those services.
func PartialServiceOutages() world.Feature {
	feature := world.Feature{Name: "uneven outages", Mix: addPartialOutages,
		Marks: []plan.Mark{service.ProviderPartlyAvailable, service.PushPartlyAvailable, service.BucketPartlyAvailable, service.RecoveredEarlier,
			EndpointOutageTested, BucketOutageTested}}
	for _, kind := range []plan.FaultKind{service.PartialProviderOutage, service.PartialPushOutage, service.PartialBucketOutage} {
		spec := plan.FaultSpec{Kind: kind, Aim: Nobody, ByHand: true, AddedByMutator: true}
		feature.Faults = append(feature.Faults, world.FaultType{Spec: spec,
			Inject: func(w *world.World, f plan.Fault) { w.Outages.BeginOutage(f) }})
	}
	return feature
}

// addPartialOutages adds outages to three quarters of the plans that use a service. Each is triggered once the service
// is in use.
func addPartialOutages(p *plan.Plan, r *plan.Roll) {
	id := uint64(1<<26 + 2<<20)
	add := func(used bool, kind plan.FaultKind, when plan.Mark) {
		if !used || r.UpTo(4) == 0 {
			return
		}
		for range 1 + r.UpTo(3) {
			id++
			// addScheduledFaults uses the same range of IDs.
			for slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.ID == id }) {
				id++
			}
			p.Faults = append(p.Faults,
				plan.Fault{ID: id, Kind: kind, When: when, Nth: r.LogUpTo(16), Arg: uint64(r.UpTo(120)),
					For: plan.Span(r.Between(time.Second, time.Duration(p.Chaos)/2))})
		}
	}
	add(slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == service.DoSignInFuzz }),
		service.PartialProviderOutage, service.CodeExchanged)
	add(p.HasNotifications(), service.PartialPushOutage, coverage.AlertRaised)
	add(service.HasFilesIn(p), service.PartialBucketOutage, service.BucketRequested)
}

// Coverage points of the lasting partial outages with which package scenario ends these runs.
const (
	EndpointOutageTested plan.Mark = "one endpoint keeps failing while its push service must serve another"
	BucketOutageTested   plan.Mark = "bucket keeps refusing two files while it must take the others"
)
