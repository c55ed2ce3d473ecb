package linearizability

import "slices"

// The specification of cleaning up, written from docs/reference/limits.md. It assumes that the rooms were made at
// feature level 7: of older ones a server may not know the creator.

// The kinds of OpAdmin that change many rooms. Their Name may be empty. The Body of the first two may be "spam".
// The answer's Last counts the groups and private rooms that were spared.
const (
	AdminClean        = "clean"         // archives the rooms that Name has created, or the abandoned ones
	AdminCleanDeleted = "clean-deleted" // the same, for the deleted accounts of that name only
	AdminLeaveRooms   = "leave-rooms"   // any account leaves the rooms to which Name has invited it, or archived ones
)

// cleanBatch is how much one command changes. One that has more to do leaves some of it, and no history says which.
const cleanBatch = 1000

// administersRooms says that o is an OpAdmin that changes rooms.
func (o *operation) administersRooms() bool {
	return o.cleansRooms() || o.isKind(RoomAutoJoin, RoomNoAutoJoin)
}

// cleansRooms says that o is an OpAdmin that archives rooms, or changes their members.
func (o *operation) cleansRooms() bool {
	switch o.adminKind() {
	case AdminClean, AdminCleanDeleted, AdminLeaveRooms, AdminManageRoom, AdminOffboard:
		return true
	}
	return false
}

// eachRoom gives a copy of each room, archived ones too.
func (s *state) eachRoom(yield func(room) bool) {
	for no := range s.rooms {
		if r := s.rooms[no]; r != nil && !r.isDirect() && !yield(*r) {
			return
		}
	}
}

func (r *room) hasMessageOf(m member) bool {
	for msg := r.last; msg.count() > m.joined; msg = msg.prev {
		if msg.author == m.account {
			return true
		}
	}
	return false
}

// meant lists the accounts that a call which cleans up names.
func (sp *spec) meant(s *state, st *step) (list []int32) {
	if living := s.names[st.key]; living != nobody && st.adminKind() == AdminClean {
		return []int32{living}
	}
	for acct, a := range s.accounts {
		hasName := sp.signups[acct].key == st.key && !sp.signups[acct].makesLabel()
		if hasName && (a.life == dead || (a.life == alive && st.adminKind() == AdminLeaveRooms)) {
			list = append(list, int32(acct))
		}
	}
	return list
}

// A cleanup is one command that cleans up, on its way through the rooms.
type cleanup struct {
	s       *state
	st      *step
	named   bool    // the command has a Name
	meant   []int32 // the accounts of that name
	changes int     // rooms archived and members removed so far
}

func (sp *spec) cleanRooms(s *state, st *step) outcome {
	c := cleanup{s: s, st: st, named: st.userName() != "", meant: sp.meant(s, st)}
	if c.named && len(c.meant) == 0 {
		hidesNames := c.onlyLeaves() && s.accounts[c.caller()].role == guest // a guest must not learn who exists
		if !hidesNames {
			return outcome{code: codeNoSuchUser}
		}
	}
	for r := range s.eachRoom {
		c.clean(sp, r)
	}
	sp.imprecise = sp.imprecise || c.changes > cleanBatch
	return outcome{}
}

func (c *cleanup) onlyLeaves() bool { return c.st.adminKind() == AdminLeaveRooms }
func (c *cleanup) caller() int32    { return c.s.devices[c.st.dev].account }

// clean changes one room. It asks spares only where the answer matters, because asking may make the verdict imprecise.
func (c *cleanup) clean(sp *spec, r room) {
	live := r.isLive(c.s)
	archives := c.archives(&r)
	leavers := c.leavers(&r, live, archives)
	closesGroup := r.isGroup() && live && (archives || len(leavers) > 0)
	if closesGroup && sp.spares(c.st) {
		return
	}
	hasPrivateHistory := r.isGroup() || (r.private && r.last.count() > 1)
	if archives && len(leavers) > 0 && hasPrivateHistory && sp.spares(c.st) {
		leavers = nil
	}
	if archives && live {
		r.archived = true
		c.changes++
	}
	for _, m := range leavers {
		c.remove(&r, m)
	}
	c.s.setRoom(r)
}

// archives says that a named account has created the room or, without a name, that it is abandoned.
func (c *cleanup) archives(r *room) bool {
	switch {
	case c.onlyLeaves(), r.name == general:
		return false
	case c.named:
		return slices.Contains(c.meant, r.creator)
	}
	return c.s.author(r.creator).life != alive && len(r.living(c.s)) == 0
}

// leavers lists the members that the command takes out of a room. Whoever has written there since joining stays.
func (c *cleanup) leavers(r *room, live, archives bool) []member {
	return slices.DeleteFunc(r.living(c.s), func(m member) bool {
		invited := m.invited && slices.Contains(c.meant, m.inviter)
		goes := c.named && archives && invited
		if c.onlyLeaves() {
			goes = m.account == c.caller() && (invited || (!c.named && !live))
		}
		return !goes || r.hasMessageOf(m)
	})
}

func (c *cleanup) remove(r *room, m member) {
	if m.vague && c.named { // the invitation may have changed nothing
		m.doubted = true
		r.put(m)
		return
	}
	r.remove(m.account)
	r.archived = r.archived || r.isGroup()
	c.changes++
}

// spares says that a command leaves groups and the readers of private rooms alone, as it does from level 8 on. Only its
// answer shows the level.
func (sp *spec) spares(st *step) bool {
	if st.chose("spam") {
		return false
	}
	sp.imprecise = sp.imprecise || st.unknown()
	return st.unknown() || st.ans.Last > 0
}

// archiveExcess follows the deletion of an account. If it has more active rooms than the limit, the empty
// ones are archived.
func (sp *spec) archiveExcess(s *state, acct int32) {
	var active []room
	for r := range s.eachRoom {
		if r.name != general && r.creator == acct && r.isLive(s) {
			active = append(active, r)
		}
	}
	if len(active) <= s.settings.limits.of(ofRooms) {
		return
	}
	// nothing says that the cluster has feature level 7
	sp.imprecise = sp.imprecise || s.settings.limits == roomLimits{}
	for _, r := range active {
		if len(r.living(s)) == 0 {
			r.archived = true
			s.setRoom(r)
		}
	}
}
