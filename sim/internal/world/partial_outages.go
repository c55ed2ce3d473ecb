package world

import (
	"slices"
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// Real services seldom fail for all users or none. These outages affect half of a service's users, or all of them if
// Arg is odd. Each user recovers at a different time, at the latest after For. The rest of Arg selects the failure
// mode. partial_outage_scenarios.go adds lasting outages in the epilogue, to check that other users are still served.
const (
	providerUneven plan.FaultKind = "provider-uneven" // some users get timeouts, invalid_grant or another error
	pushUneven     plan.FaultKind = "push-uneven"     // some endpoints fail, in any of the push failure modes
	bucketUneven   plan.FaultKind = "bucket-uneven"   // requests or responses are lost for some objects or some servers
)

const (
	providerServesSome plan.Mark = "provider serves one person while it fails another"
	pushServesSome     plan.Mark = "push service serves one endpoint while it fails another"
	bucketServesSome   plan.Mark = "bucket serves one request while it fails another"
	recoveredEarlier   plan.Mark = "outside service is back for one user, and not for another"
)

type partialOutage struct {
	plan.Fault               // At is the time at which it was injected
	lastEnd    time.Duration // the latest recovery time among the users affected so far
}

// UnevenOutages returns the feature that makes external services fail for some users. It must be listed after the
// features that use those services.
func UnevenOutages() Feature {
	feature := Feature{Name: "uneven outages", Mix: addPartialOutages,
		Marks: []plan.Mark{providerServesSome, pushServesSome, bucketServesSome, recoveredEarlier,
			endpointDrilled, bucketDrilled}}
	for _, kind := range []plan.FaultKind{providerUneven, pushUneven, bucketUneven} {
		spec := plan.FaultSpec{Kind: kind, Aim: nobody, ByHand: true, Mixed: true}
		feature.Faults = append(feature.Faults, FaultType{spec, func(w *World, f plan.Fault) {
			f.At = plan.Span(w.now)
			w.partialOutages = append(w.partialOutages, partialOutage{Fault: f})
		}})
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
	add(slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == DoSignInCrowd }),
		providerUneven, codeExchanged)
	add(p.HasNotifications(), pushUneven, coverage.AlertRaised)
	add(hasFiles(p), bucketUneven, bucketAsked)
}

// partialOutageFor reports whether an outage of this kind fails a request now, and returns a failure mode below ways.
// users lists the request's identities, of which each outage considers one.
func (w *World) partialOutageFor(
	kind plan.FaultKind, servesSome plan.Mark, ways uint64, users ...string,
) (way uint64, fails bool) {
	othersFail := false
	recovered := false
	for i := range w.partialOutages {
		o := &w.partialOutages[i]
		if o.Kind != kind || w.healed {
			continue
		}
		r := w.Roll("uneven "+users[o.Arg/2/ways%uint64(len(users))], o.ID)
		end := time.Duration(o.At) + r.Between(time.Duration(o.For)/4, time.Duration(o.For))
		hit := o.Arg%2 == 1 || r.UpTo(2) == 0
		if hit && w.now < end {
			o.lastEnd = max(o.lastEnd, end)
			return o.Arg / 2 % ways, true
		}
		othersFail = othersFail || w.now < o.lastEnd
		recovered = recovered || (hit && w.now < o.lastEnd)
	}
	w.MarkIf(othersFail, servesSome, "")
	w.MarkIf(recovered, recoveredEarlier, "")
	return 0, false
}
