package check

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

const ofClaims = "claims"

func claimsChecker() Checker {
	return Checker{
		Name:   ofClaims,
		Demand: "a server never trusts a client's false claim about its token, its position or what it has received",
		Begin: func(k *Checks) Hooks {
			return Hooks{
				Applied:  func(a AppliedCommand) { k.checkReportedReceipts(a.Entry, a.Command) },
				Answered: func(a Response) { k.checkCallerAuthorized(a.Server, a.Call, a.Reply, a.Device) },
			}
		},
	}
}

// checkReportedReceipts fails if an entry records something as received by a device, although it was not sent to the
// device or the device has not acknowledged it.
func (k *Checks) checkReportedReceipts(e *raft.Entry, cmd chat.Command) {
	heard, _ := cmd.(chat.Heard)
	for i := range heard.Items {
		k.Looked(ofClaims)
		if what := k.feed.shown.Exceeded(&heard.Items[i]); what != "" {
			k.fail(ofClaims, "entry %d records an invalid acknowledgement: device %s supposedly has %s",
				e.Index, describe.Device(session.DeviceID(heard.Items[i].Device)), what)
		}
	}
}

// checkCallerAuthorized fails the run if a server serves a request that has the wrong device token, or that carries a
// log position from before the cluster was restored.
func (k *Checks) checkCallerAuthorized(s *view.Server, c *OpenCall, r *replica.Reply, d *Device) {
	served := r.Class != session.NotApplied
	if d != nil && d.Token != c.Token && served {
		k.fail(ofClaims, "n%d served device %s to a caller without that device's token", s.ID, describe.Device(d.ID))
	}
	if k.isFromOtherEpoch(c.Pos) && (served || r.Code == string(session.NoSession) || r.Code == string(session.SeqGap)) {
		k.fail(ofRestore,
			"n%d accepted a request from device %s, but should have rejected it: the device has seen entry %d of the cluster before the restore",
			s.ID, describe.Device(c.Device), c.Pos.Index)
	}
}
