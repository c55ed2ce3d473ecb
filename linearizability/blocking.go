package linearizability

// The specification of blocks, written from docs/reference/protocol.md. What a block keeps out of a feed is in
// feedblocked.go.

const (
	codeBlocked    = "E_BLOCKED"
	codeNotBlocked = "E_NOT_BLOCKED"
	codeYourself   = "E_YOURSELF"
)

func (o *operation) changesBlock() bool { return o.op == opBlock || o.op == opUnblock }

// hasAllChanges says that no block, unblock or change of a setting is missing. Browsers record nothing, so any other
// history may lack one, and their refusals are neither demanded nor judged there. Only the simulator writes the log's
// entries, and it records everybody.
func (r *record) hasAllChanges() bool { return r.whole || len(r.entries) > 0 }

// modelsBlock says that o was refused with a code about blocks, and that the specification knows when it is.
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

// unblock also ends a guest's block of an account that it does not see.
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

// blocksPartner says that the caller surely blocks the other one of a direct conversation. A block ends
// with that account.
func (x *roomStep) blocksPartner() bool {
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
