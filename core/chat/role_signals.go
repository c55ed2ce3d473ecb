package chat

// A role decides which actions a client offers, but no feed event tells every device that shows a role about a change.
// From feature level 13, those devices get the signal that makes them refetch (Outcome.NotifyChanged).

// maxSignalledMembers is the default of Sizes.SignalledMembers. Every device responds to the signal with several queries,
// so a larger room tells only its owners.
const maxSignalledMembers = 200

// signalRole tells an account and all administrators that the account's role has changed.
func (ad *Admin) signalRole(at Stamp, changed *account, out *Outcome) {
	if at.Level < levelRoleSignals {
		return
	}
	for _, a := range ad.s.byKey {
		if a == changed || a.admin {
			out.notifyChanged(a)
		}
	}
}

// signalOwners tells a room's members that one of them has become or ceased to be an owner.
func (rs *RoomSet) signalOwners(at Stamp, r *room, changed *membership, out *Outcome) {
	if at.Level < levelRoleSignals {
		return
	}
	for _, m := range r.members {
		if m == changed || m.owner || len(r.members) <= rs.s.sizes.SignalledMembers {
			out.notifyChanged(m.account)
		}
	}
}
