package linearizability

import "slices"

// This file models the commands that clean up rooms in bulk, as specified in docs/reference/limits.md. It assumes that
// rooms were created at feature level 7 or later, because servers may not know the creator of an older room.

// Kinds of OpAdmin that change many rooms. Name may be empty. For the first two, Body may be "spam". The response's
// Last is the number of group DMs and private rooms that were spared.
const (
	AdminClean        = "clean"         // archives the rooms that Name created, or else abandoned rooms
	AdminCleanDeleted = "clean-deleted" // like AdminClean, but only for deleted accounts called Name
	// AdminLeaveRooms removes the caller from the rooms that Name invited it to, or from archived rooms if Name is
	// empty. Any account may send it.
	AdminLeaveRooms = "leave-rooms"
)

// maxCleanupChanges is the maximum number of changes that one room cleanup command makes. If there are more, the
// command skips some, and the history does not show which.
const maxCleanupChanges = 1000

// administersRooms reports whether o is an OpAdmin that changes rooms.
func (o *operation) administersRooms() bool {
	return o.cleansRooms() || o.isKind(RoomAutoJoin, RoomNoAutoJoin)
}

// cleansRooms reports whether o is an OpAdmin that may archive rooms or change their members.
func (o *operation) cleansRooms() bool {
	switch o.adminKind() {
	case AdminClean, AdminCleanDeleted, AdminLeaveRooms, AdminManageRoom, AdminOffboard:
		return true
	}
	return false
}

// eachRoom iterates over copies of all rooms and group DMs, including archived ones.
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

// cleanupTargets returns the accounts that the Name of a cleanup command refers to.
func (sp *spec) cleanupTargets(s *state, st *step) (list []int32) {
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

// cleanup holds the state of one cleanup command while it is applied to each room.
type cleanup struct {
	s       *state
	st      *step
	hasName bool
	targets []int32 // the accounts that Name refers to
	changes int     // rooms archived and members removed so far
}

func (sp *spec) cleanRooms(s *state, st *step) outcome {
	c := cleanup{s: s, st: st, hasName: st.userName() != "", targets: sp.cleanupTargets(s, st)}
	if c.hasName && len(c.targets) == 0 {
		// A guest must not learn which accounts exist.
		hidesNames := c.onlyLeaves() && s.accounts[c.caller()].role == guest
		if !hidesNames {
			return outcome{code: codeNoSuchUser}
		}
	}
	for r := range s.eachRoom {
		c.cleanRoom(sp, r)
	}
	sp.imprecise = sp.imprecise || c.changes > maxCleanupChanges
	return outcome{}
}

func (c *cleanup) onlyLeaves() bool { return c.st.adminKind() == AdminLeaveRooms }
func (c *cleanup) caller() int32    { return c.s.devices[c.st.dev].account }

// cleanRoom applies the cleanup command to one room. It calls sparesPrivateRooms only if the result matters, because
// the call may make the verdict imprecise.
func (c *cleanup) cleanRoom(sp *spec, r room) {
	live := r.isActive(c.s)
	archives := c.shouldArchive(&r)
	leavers := c.membersToRemove(&r, live, archives)
	closesGroup := r.isGroup() && live && (archives || len(leavers) > 0)
	if closesGroup && sp.sparesPrivateRooms(c.st) {
		return
	}
	hasPrivateHistory := r.isGroup() || (r.private && r.last.count() > 1)
	if archives && len(leavers) > 0 && hasPrivateHistory && sp.sparesPrivateRooms(c.st) {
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

// shouldArchive reports whether the command archives r: either a target account created the room, or the command has no
// Name and the room is abandoned.
func (c *cleanup) shouldArchive(r *room) bool {
	switch {
	case c.onlyLeaves(), r.name == general:
		return false
	case c.hasName:
		return slices.Contains(c.targets, r.creator)
	}
	return c.s.author(r.creator).life != alive && len(r.activeMembers(c.s)) == 0
}

// membersToRemove returns the members that the command removes from r. Members who have posted there since joining are
// kept.
func (c *cleanup) membersToRemove(r *room, live, archives bool) []member {
	return slices.DeleteFunc(r.activeMembers(c.s), func(m member) bool {
		invited := m.invited && slices.Contains(c.targets, m.inviter)
		goes := c.hasName && archives && invited
		if c.onlyLeaves() {
			goes = m.account == c.caller() && (invited || (!c.hasName && !live))
		}
		return !goes || r.hasMessageOf(m)
	})
}

func (c *cleanup) remove(r *room, m member) {
	if m.markUnknown && c.hasName { // the account may have been a member before the invitation
		m.uncertain = true
		r.put(m)
		return
	}
	r.remove(m.account)
	r.archived = r.archived || r.isGroup()
	c.changes++
}

// sparesPrivateRooms reports whether the command leaves group DMs and the members of private rooms untouched, as it
// does from feature level 8 on. Only the response reveals the level, so a command without one makes the verdict
// imprecise.
func (sp *spec) sparesPrivateRooms(st *step) bool {
	if st.hasOption("spam") {
		return false
	}
	sp.imprecise = sp.imprecise || st.unknown()
	return st.unknown() || st.ans.Last > 0
}

// archiveExcess runs after an account is deleted. If the account created more active rooms than the limit allows, it
// archives the empty ones.
func (sp *spec) archiveExcess(s *state, acct int32) {
	var active []room
	for r := range s.eachRoom {
		if r.name != general && r.creator == acct && r.isActive(s) {
			active = append(active, r)
		}
	}
	if len(active) <= s.settings.limits.of(ofRooms) {
		return
	}
	// If no limit was set, nothing proves that the cluster is at feature level 7.
	sp.imprecise = sp.imprecise || s.settings.limits == roomLimits{}
	for _, r := range active {
		if len(r.activeMembers(s)) == 0 {
			r.archived = true
			s.setRoom(r)
		}
	}
}
