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
		Demand: "no server believes a client that claims to have what it has not",
		Begin: func(k *Checks) Hooks {
			return Hooks{
				Applied:  func(a Applied) { k.reported(a.Entry, a.Command) },
				Answered: func(a Answer) { k.entitled(a.Server, a.Call, a.Reply, a.Device) },
			}
		},
	}
}

// reported demands that the log counts nothing as received that no device of the account was shown.
func (k *Checks) reported(e *raft.Entry, cmd chat.Command) {
	heard, _ := cmd.(chat.Heard)
	for _, item := range heard.Items {
		d := k.Ledger.Devices[session.DeviceID(item.Device)]
		if d == nil {
			continue
		}
		k.Looked(ofClaims)
		if shown := k.feed.shown[d.UID]; item.Cursor > shown {
			k.fail(ofClaims, "entry %d says that device %s has its feed up to event %d; its account was shown %d", e.Index, describe.Device(d.ID), item.Cursor, shown)
		}
		for _, m := range item.Marks {
			if has, are := k.Ledger.Chat.Delivered(d.UID, m.Conversation), len(k.Ledger.threads[m.Conversation]); has > uint64(are) {
				k.fail(ofClaims, "with entry %d, %d messages count as delivered to device %s, of a conversation of %d", e.Index, has, describe.Device(d.ID), are)
			}
		}
	}
}

// entitled demands that nobody is served who shows the wrong token, or a position from before a restore.
func (k *Checks) entitled(s *view.Server, c *OpenCall, r *replica.Reply, d *Device) {
	served := r.Class != session.NotApplied
	if d != nil && d.Token != c.Token && served {
		k.fail(ofClaims, "n%d serves device %s to somebody who does not have its token", s.ID, describe.Device(d.ID))
	}
	if k.outdated(c.Pos) && (served || r.Code == string(session.NoSession) || r.Code == string(session.SeqGap)) {
		k.fail(ofRestore, "n%d takes a call of device %s, which has seen entry %d of the cluster before the restore", s.ID, describe.Device(c.Device), c.Pos.Index)
	}
}
