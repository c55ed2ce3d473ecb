package linearizability

import "slices"

// The specification of cleaning up, written from docs/operating/limits.md. It assumes that the rooms were made at feature level 7: of older
// ones a server may not know the creator.

// The kinds of OpAdmin that change many rooms. Their Name may be empty. The Body of the first two may be "spam".
// The answer's Last counts the groups and private rooms that were spared.
const (
	AdminClean        = "clean"         // archives the rooms that Name has created, or the abandoned ones
	AdminCleanDeleted = "clean-deleted" // the same, for the deleted accounts of that name only
	AdminLeaveRooms   = "leave-rooms"   // any account leaves the rooms to which Name has invited it, or archived ones
)

// cleanBatch is how much one command changes. One that has more to do leaves some of it, and no history says which.
const cleanBatch = 1000

// cleansRooms says that o is an OpAdmin that changes rooms.
func (o *operation) cleansRooms() bool {
	kind := o.adminKind()
	return kind == AdminClean || kind == AdminCleanDeleted || kind == AdminLeaveRooms || kind == AdminManageRoom || kind == AdminOffboard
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
		if sp.signups[acct].key == st.key && !sp.signups[acct].makesLabel() && (a.life == dead || a.life == alive && st.adminKind() == AdminLeaveRooms) {
			list = append(list, int32(acct))
		}
	}
	return list
}

func (sp *spec) cleanRooms(s *state, st *step) outcome {
	named, meant := st.userName() != "", sp.meant(s, st)
	if named && len(meant) == 0 && (st.adminKind() != AdminLeaveRooms || s.accounts[s.devices[st.dev].account].role != guest) {
		return outcome{code: codeNoSuchUser}
	}
	changes := 0
	for r := range s.eachRoom {
		invited := func(m member) bool { return m.invited && slices.Contains(meant, m.inviter) }
		goes, archives, live := func(member) bool { return false }, false, r.isLive(s)
		switch {
		case st.adminKind() == AdminLeaveRooms:
			goes = func(m member) bool {
				return m.account == s.devices[st.dev].account && (invited(m) || !named && !live)
			}
		case r.name == general:
		case !named:
			archives = s.author(r.creator).life != alive && len(r.living(s)) == 0
		case slices.Contains(meant, r.creator):
			goes, archives = invited, true
		}
		due := slices.ContainsFunc(r.living(s), func(m member) bool { return goes(m) && !r.hasMessageOf(m) })
		if r.isGroup() && live && (archives || due) && sp.spares(st) {
			continue
		}
		if archives && due && (r.isGroup() || r.private && r.last.count() > 1) && sp.spares(st) {
			goes = func(member) bool { return false }
		}
		if archives && live {
			r.archived, changes = true, changes+1
		}
		for _, m := range r.living(s) {
			switch {
			case !goes(m) || r.hasMessageOf(m):
			case m.vague && named: // the invitation may have changed nothing
				m.doubted = true
				r.put(m)
			default:
				r.remove(m.account)
				r.archived, changes = r.archived || r.isGroup(), changes+1
			}
		}
		s.setRoom(r)
	}
	sp.imprecise = sp.imprecise || changes > cleanBatch
	return outcome{}
}

// spares says that a command leaves groups and the readers of private rooms alone, as it does from level 8 on. Only its answer shows the level.
func (sp *spec) spares(st *step) bool {
	if st.chose("spam") {
		return false
	}
	sp.imprecise = sp.imprecise || st.unknown()
	return st.unknown() || st.ans.Last > 0
}

// archiveExcess follows the deletion of an account. If it has more active rooms than the limit, the empty ones are archived.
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
	sp.imprecise = sp.imprecise || s.settings.limits == roomLimits{} // nothing says that the cluster has feature level 7
	for _, r := range active {
		if len(r.living(s)) == 0 {
			r.archived = true
			s.setRoom(r)
		}
	}
}
