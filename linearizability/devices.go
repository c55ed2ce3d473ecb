package linearizability

import "slices"

// The specification of ending devices, of reset links, and of what an operator does to a room. It does not know which
// links are good. The use of one is an OpLogin with Takeover and CloseOthers.

// More kinds of OpAdmin. The first two are for any account: an empty Name means the caller's own.
const (
	AdminEndDevice  = "end-device"  // closes the device To, if the account has it
	AdminEndDevices = "end-devices" // closes all devices of the account but the caller
	AdminResetLink  = "reset-link"  // changes nothing that a history shows
	AdminManageRoom = "manage-room" // Room has no owner: Name becomes one or, if it is empty, the room is archived
)

func (o *operation) endsDevices() bool {
	return o.adminKind() == AdminEndDevice || o.adminKind() == AdminEndDevices
}

// ends says whether o, which endsDevices, closes the device of that name if the account has it.
func (o *operation) ends(device string) bool {
	return device != o.deviceName() && (o.adminKind() == AdminEndDevices || device == o.text())
}

// usesReset says that o is a login which only a new device can give, and which closes all others.
func (o *operation) usesReset() bool { return o.op == opLogin && o.CloseOthers }

// isPlainLogin says that o may come from an open device, even a fenced one, and takes no lease if it is refused.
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

// closeWhere closes devices of an account, and ends their lease.
func (sp *spec) closeWhere(s *state, acct int32, goes func(dev int32) bool) {
	for _, dev := range sp.openDevices(s, acct) {
		if goes(dev) {
			sp.expire(s, dev)
			s.close(dev)
		}
	}
}

// endSessions ends those of an account's devices that o has closed.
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
	live := found && r.isLive(s)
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
		slices.ContainsFunc(r.living(s), func(m member) bool { return m.owner }):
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
