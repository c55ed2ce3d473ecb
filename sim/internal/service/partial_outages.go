package service

import (
	"time"

	"parley/sim/internal/cluster"
	"parley/sim/plan"
)

// Real services seldom fail for all users or none. These outages affect half of a service's users, or all of them if
// Arg is odd. Each user recovers at a different time, at the latest after For. The rest of Arg selects the failure
// mode. Package scenario adds lasting outages in the epilogue, to check that other users are still served.
const (
	PartialProviderOutage plan.FaultKind = "provider-uneven" // some users get timeouts, invalid_grant or another error
	PartialPushOutage     plan.FaultKind = "push-uneven"     // some endpoints fail, in any of the push failure modes
	PartialBucketOutage   plan.FaultKind = "bucket-uneven"   // requests or responses are lost for some objects or some servers
)

// Coverage points of partial outages.
const (
	ProviderPartlyAvailable plan.Mark = "provider serves one person while it fails another"
	PushPartlyAvailable     plan.Mark = "push service serves one endpoint while it fails another"
	BucketPartlyAvailable   plan.Mark = "bucket serves one request while it fails another"
	RecoveredEarlier        plan.Mark = "outside service is back for one user, and not for another"
)

type partialOutage struct {
	plan.Fault               // At is the time at which it was injected
	lastEnd    time.Duration // the latest recovery time among the users affected so far
}

// partialOutageFor reports whether an outage of this kind fails a request now, and returns a failure mode below ways.
// users lists the request's identities, of which each outage considers one.
func (po *PartialOutages) partialOutageFor(
	kind plan.FaultKind, servesSome plan.Mark, ways uint64, users ...string,
) (way uint64, fails bool) {
	othersFail := false
	recovered := false
	for i := range po.list {
		o := &po.list[i]
		if o.Kind != kind || po.Healed() {
			continue
		}
		r := po.Roll("uneven "+users[o.Arg/2/ways%uint64(len(users))], o.ID)
		end := time.Duration(o.At) + r.Between(time.Duration(o.For)/4, time.Duration(o.For))
		hit := o.Arg%2 == 1 || r.UpTo(2) == 0
		if hit && po.Now() < end {
			o.lastEnd = max(o.lastEnd, end)
			return o.Arg / 2 % ways, true
		}
		othersFail = othersFail || po.Now() < o.lastEnd
		recovered = recovered || (hit && po.Now() < o.lastEnd)
	}
	po.MarkIf(othersFail, servesSome, "")
	po.MarkIf(recovered, RecoveredEarlier, "")
	return 0, false
}

// PartialOutages holds the outages that affect only some users of a service.
type PartialOutages struct {
	*cluster.Cluster
	list []partialOutage
}

// BeginOutage starts a partial outage now.
func (po *PartialOutages) BeginOutage(f plan.Fault) {
	f.At = plan.Span(po.Now())
	po.list = append(po.list, partialOutage{Fault: f})
}
