package linearizability

// This file models blocking one user by another, as specified in docs/reference/protocol.md. feed_blocking.go checks
// which events a block hides from a feed.

const (
	codeBlocked    = "E_BLOCKED"
	codeNotBlocked = "E_NOT_BLOCKED"
	codeYourself   = "E_YOURSELF"
)

func (o *operation) changesBlock() bool { return o.op == opBlock || o.op == opUnblock }

// hasAllChanges reports whether the history is known to contain every block, unblock and setting change. The web app
// does not record its calls, so other histories may be missing some. In those histories, the checker neither requires
// nor verifies rejections caused by blocks or settings. A history with log entries is complete because only the
// simulator writes them, and it records every client.
func (r *record) hasAllChanges() bool { return r.whole || len(r.entries) > 0 }

// modelsBlock reports whether the operation was rejected with a blocking-related error code that the model can verify.
func (o *operation) modelsBlock() bool {
	switch o.code() {
	case codeBlocked:
		return o.in.hasAllChanges()
	case codeNotBlocked:
		return o.op == opUnblock && o.in.hasAllChanges()
	}
	return o.code() == codeYourself && (o.op == opBlock || o.verb == RoomReport)
}

func (sp *spec) blocks(s *state, acct, other int32) bool {
	no := sp.roomNos[roomKey{direct: true, pair: both(acct, other)}]
	if no == 0 || s.room(no) == nil {
		return false
	}
	m, _ := s.room(no).member(acct)
	return m.blocks
}

func (sp *spec) setBlock(s *state, acct, other int32, on bool) {
	if sp.blocks(s, acct, other) == on {
		return
	}
	r := sp.direct(s, acct, other)
	m, _ := r.member(acct)
	m.blocks = on
	r.put(m)
	s.setRoom(r)
}

func (sp *spec) block(s *state, st *step) outcome {
	me := s.devices[st.dev].account
	other := sp.seen(s, st, st.key)
	switch other {
	case nobody:
		return outcome{code: codeNoSuchUser}
	case me:
		return outcome{code: codeYourself}
	}
	sp.setBlock(s, me, other, true)
	return outcome{account: other}
}

// unblock applies an unblock command. A guest can also unblock an account that is not visible to it.
func (sp *spec) unblock(s *state, st *step) outcome {
	me := s.devices[st.dev].account
	other := s.names[st.key]
	switch {
	case other != nobody && sp.blocks(s, me, other) && (st.in.hasAllChanges() || st.code() == ""):
		sp.setBlock(s, me, other, false)
	case sp.seen(s, st, st.key) == nobody:
		return outcome{code: codeNoSuchUser}
	case st.in.hasAllChanges() || !st.ok():
		return outcome{code: codeNotBlocked}
	}
	return outcome{account: other}
}

// hasBlockedPartner reports whether the caller is known to have blocked the other participant of a DM. A block ends
// when the blocked account is deleted.
func (x *roomStep) hasBlockedPartner() bool {
	if !x.me.blocks || !x.st.in.hasAllChanges() {
		return false
	}
	for other := range int32(len(x.s.accounts)) {
		if x.sp.roomNos[roomKey{direct: true, pair: both(x.me.account, other)}] == x.room.no {
			return x.s.accounts[other].life == alive
		}
	}
	return false
}
