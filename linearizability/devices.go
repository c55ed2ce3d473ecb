package linearizability

import "slices"

// This file models signing out devices, password reset links, and an operator's management of ownerless rooms. The
// model does not track which links are valid. Using a reset link is recorded as an OpLogin with Takeover and
// CloseOthers.

// Kinds of OpAdmin for devices, reset links and ownerless rooms. Any account may send the first two, for which an empty
// Name means the caller's own account.
const (
	AdminEndDevice  = "end-device"  // closes the device To, if it belongs to the account
	AdminEndDevices = "end-devices" // closes all of the account's devices except the caller
	AdminResetLink  = "reset-link"  // has no effect that is visible in a history
	// AdminManageRoom makes Name an owner of the ownerless Room, or archives the room if Name is empty.
	AdminManageRoom = "manage-room"
)

func (o *operation) endsDevices() bool {
	return o.adminKind() == AdminEndDevice || o.adminKind() == AdminEndDevices
}

// ends reports whether this sign-out command closes the named device, provided that the device belongs to the account.
// The operation must satisfy endsDevices.
func (o *operation) ends(device string) bool {
	return device != o.deviceName() && (o.adminKind() == AdminEndDevices || device == o.text())
}

// usesReset reports whether o is a sign-in with a reset link. It must come from a new device, and it closes all other
// devices of the account.
func (o *operation) usesReset() bool { return o.op == opLogin && o.CloseOthers }

// isPlainLogin reports whether o is a sign-in without a reset link. It may come from an open device, even a fenced one,
// and takes no lease if it is rejected.
func (o *operation) isPlainLogin() bool { return o.op == opLogin && !o.CloseOthers }

func (sp *spec) endDevices(s *state, st *step) outcome {
	acct := s.names[st.key]
	if st.userName() == "" && !st.byOperator() {
		acct = s.devices[st.dev].account
	}
	switch {
	case acct == nobody:
		return outcome{code: codeNoSuchUser}
	case st.adminKind() == AdminEndDevice && st.text() == st.deviceName():
		return outcome{code: codeYourself}
	}
	sp.closeWhere(s, acct, func(dev int32) bool { return st.ends(sp.devices[dev]) })
	return outcome{account: acct}
}

// closeWhere closes the account's open devices for which goes returns true, and ends their leases.
func (sp *spec) closeWhere(s *state, acct int32, goes func(dev int32) bool) {
	for _, dev := range sp.openDevices(s, acct) {
		if goes(dev) {
			sp.expire(s, dev)
			s.close(dev)
		}
	}
}

// endSessions ends the sessions of the account's devices that o closed.
func (w *ledgerWriter) endSessions(o *operation, account int32, at uint64) {
	for _, device := range w.active[account] {
		if o.ends(o.in.devices[device]) {
			w.end(account, device, at)
		}
	}
}

func (sp *spec) manageRoom(s *state, st *step) outcome {
	r, found := sp.byID(s, st)
	appoints := st.userName() != ""
	live := found && r.isActive(s)
	m, isMember := r.member(s.names[st.key])
	isRoom := found && !r.isDirect() && !r.isGroup()
	switch {
	case !isRoom || (appoints && !live):
		return outcome{code: codeNoSuchRoom}
	case appoints && s.names[st.key] == nobody:
		return outcome{code: codeNoSuchUser}
	case appoints && !isMember:
		return outcome{code: codeNotMember}
	case !live, appoints && m.owner:
		return outcome{}
	case r.hasOwner(s), st.code() == codeNotAllowed &&
		slices.ContainsFunc(r.activeMembers(s), func(m member) bool { return m.owner }):
		return outcome{code: codeNotAllowed}
	case appoints:
		m.owner = true
		r.put(m)
	default:
		r.archived = true
	}
	r.id = st.roomID
	s.setRoom(r)
	return outcome{}
}
