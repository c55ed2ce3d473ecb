package world

import (
	"slices"
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// Real services seldom fail for all or for none. These outages hit half of a service's users, or with an odd Arg all of
// them. Each user recovers at another time, and the last at For. The rest of Arg chooses how the service fails.
// uneven_drills.go ends a world with outages that last, to show that the others are served meanwhile.
const (
	providerUneven plan.FaultKind = "provider-uneven" // for some people: time-outs, invalid_grant, or another error
	pushUneven     plan.FaultKind = "push-uneven"     // for some endpoints, in any of the ways of push-outage
	bucketUneven   plan.FaultKind = "bucket-uneven"   // for some objects or some servers: requests or answers are lost
)

const (
	providerServesSome plan.Mark = "provider serves one person while it fails another"
	pushServesSome     plan.Mark = "push service serves one endpoint while it fails another"
	bucketServesSome   plan.Mark = "bucket serves one request while it fails another"
	recoveredEarlier   plan.Mark = "outside service is back for one user, and not for another"
)

type unevenOutage struct {
	plan.Fault               // At is when it struck
	lastEnd    time.Duration // of the users whom it has failed so far
}

// UnevenOutages is the feature of outside services that fail for some. It comes after the features that use them.
func UnevenOutages() Feature {
	feature := Feature{Name: "uneven outages", Mix: addUnevenOutages,
		Marks: []plan.Mark{providerServesSome, pushServesSome, bucketServesSome, recoveredEarlier,
			endpointDrilled, bucketDrilled}}
	for _, kind := range []plan.FaultKind{providerUneven, pushUneven, bucketUneven} {
		spec := plan.FaultSpec{Kind: kind, Aim: nobody, ByHand: true, Mixed: true}
		feature.Faults = append(feature.Faults, FaultType{spec, func(w *World, f plan.Fault) {
			f.At = plan.Span(w.now)
			w.uneven = append(w.uneven, unevenOutage{Fault: f})
		}})
	}
	return feature
}

// addUnevenOutages gives some to three in four of the plans that use a service. Each waits until the service is in use.
func addUnevenOutages(p *plan.Plan, r *plan.Roll) {
	id := uint64(1<<26 + 2<<20)
	add := func(used bool, kind plan.FaultKind, when plan.Mark) {
		if !used || r.UpTo(4) == 0 {
			return
		}
		for range 1 + r.UpTo(3) {
			id++
			// addLaterFaults has the same range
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

// failsFor says whether an outage of this kind fails a request now, and in which of so many ways. A request has one
// user, or several of which each outage looks at one.
func (w *World) failsFor(
	kind plan.FaultKind, servesSome plan.Mark, ways uint64, users ...string,
) (way uint64, fails bool) {
	othersFail := false
	recovered := false
	for i := range w.uneven {
		o := &w.uneven[i]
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
