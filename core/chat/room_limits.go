package chat

import (
	"fmt"
	"slices"

	"parley/core/row"
)

// From feature level Teams on, a room counts towards its creator's limits, and a membership towards the limits of the
// user who joined or invited. One user therefore cannot exhaust another user's limits.

// tally is an account's usage of the room limits. It is derived from the room and membership rows, at every feature
// level.
type tally struct {
	roomsCreated int // rooms created
	activeRooms  int // created rooms that are not archived
	membersAdded int // current memberships that the account created for other users
}

func (rs *RoomSet) addToTally(uid UID, more tally) {
	t := rs.tallies[uid]
	t = tally{t.roomsCreated + more.roomsCreated, t.activeRooms + more.activeRooms, t.membersAdded + more.membersAdded}
	if t == (tally{}) || uid == 0 {
		delete(rs.tallies, uid)
	} else {
		rs.tallies[uid] = t
	}
}

func count[T any](list []T, counts func(T) bool) (n int) {
	for _, item := range list {
		n += int(bit(counts(item)))
	}
	return n
}

// checkCreateLimits returns an error result if creating a room would exceed a limit of the caller or the cluster.
func (rs *RoomSet) checkCreateLimits(at Stamp, caller *account) Result {
	s := rs.s
	switch t := rs.tallies[caller.uid]; {
	case at.Level < levelAccountLimits:
		if len(rs.unarchived) >= MaxRooms {
			return Result{Code: TooManyRooms}
		}
	case s.isAtLimit(limitRooms, t.activeRooms):
		return s.limitError(limitRooms, TooManyRooms)
	case s.isAtLimit(limitCreated, t.roomsCreated):
		return s.limitError(limitCreated, TooManyRooms)
	case s.isAtLimit(limitClusterRooms, len(rs.unarchived)):
		return s.limitError(limitClusterRooms, TooManyRooms)
	}
	return rs.checkJoinLimits(at, &room{}, caller, caller)
}

// checkJoinLimits returns an error result if the caller would exceed a limit by adding a user, who may be the caller,
// to a room.
func (rs *RoomSet) checkJoinLimits(at Stamp, r *room, caller, user *account) Result {
	s := rs.s
	if at.Level < levelAccountLimits {
		switch {
		case len(r.members) >= MaxMembers:
			return Result{Code: RoomFull}
		case len(user.rooms) >= MaxRoomsPerAccount || rs.memberships >= MaxMemberships:
			return Result{Code: TooManyRooms}
		}
		return Result{}
	}
	// Most lists are shorter than the limit, so they need not be scanned.
	full := func(l limit, list []*membership, counts func(*membership) bool) bool {
		return s.isAtLimit(l, len(list)) && s.isAtLimit(l, count(list, counts))
	}
	byCaller := func(m *membership) bool { return m.inviter() == caller.uid }
	switch invites := caller != user; {
	case s.isAtLimit(limitMembers, len(r.members)):
		return s.limitError(limitMembers, RoomFull)
	case !invites && full(limitJoined, user.rooms, (*membership).isSelfJoined):
		return s.limitError(limitJoined, TooManyRooms)
	case invites && full(limitAddedPerson, user.rooms, byCaller):
		return s.limitError(limitAddedPerson, TooManyRooms)
	case invites && full(limitAddedRoom, r.members, byCaller) && !rs.isManager(caller, r):
		return s.limitError(limitAddedRoom, TooManyRooms)
	case invites && s.isAtLimit(limitAdded, rs.tallies[caller.uid].membersAdded):
		return s.limitError(limitAdded, TooManyRooms)
	case s.isAtLimit(limitClusterMemberships, rs.memberships):
		return s.limitError(limitClusterMemberships, TooManyRooms)
	}
	return Result{}
}

// inviter returns the account that invited the member, or 0 if there is none or it is unknown.
func (m *membership) inviter() UID {
	if m.addedBy == m.account.uid {
		return 0
	}
	return m.addedBy
}

func (m *membership) hasWritten() bool { return m.ownSeqs != "" }

// isSelfJoined reports whether a membership counts towards the member's own max-joined limit. If its origin is not
// recorded, it counts once the member has written in the room, as every creator has.
func (m *membership) isSelfJoined() bool {
	if m.room.archived {
		return false
	}
	return m.addedBy == m.account.uid || (m.addedBy == 0 && !m.room.isSystemRoom() && m.hasWritten())
}

// A room's creator is the member who joined before its first message. A room therefore needs a creator row only after
// its creator has left, and rooms from feature level Rooms need no migration. If the creator left below level Teams,
// the room counts towards nobody's limits.

// recomputeCreator recomputes a room's creator, who is the member that joined before the first message, after such a
// member has joined or left.
func (rs *RoomSet) recomputeCreator(r *room) {
	if r.hasCreatorRow || r.isSystemRoom() {
		return
	}
	rs.setCreator(r, r.firstMember())
}

// isSystemRoom reports whether the room is #general or #parley, which count towards no account's limits.
func (r *room) isSystemRoom() bool { return r.key == General || r.key == WarningRoom }

func (r *room) firstMember() UID {
	if i := slices.IndexFunc(r.members, func(m *membership) bool { return m.joinedAtSeq == 0 }); i >= 0 {
		return r.members[i].account.uid
	}
	return 0
}

func (rs *RoomSet) setCreator(r *room, uid UID) {
	active := int(bit(!r.archived))
	rs.addToTally(r.creator, tally{roomsCreated: -1, activeRooms: -active})
	r.creator = uid
	rs.addToTally(r.creator, tally{roomsCreated: 1, activeRooms: active})
}

// recordAddedBy records who created a new membership.
func (rs *RoomSet) recordAddedBy(at Stamp, m *membership, by *account) {
	if at.Level >= levelAccountLimits {
		m.addedBy = by.uid
		rs.addToTally(m.inviter(), tally{membersAdded: 1})
		rs.touchAddedBy(m)
	}
}

// recordMemberLeft updates the inviter's usage of the room limits, and the room's creator, after a membership has
// ended.
func (rs *RoomSet) recordMemberLeft(at Stamp, m *membership) {
	r := m.room
	if m.addedBy != 0 {
		rs.addToTally(m.inviter(), tally{membersAdded: -1})
		rs.touchAddedBy(m)
	}
	if at.Level >= levelAccountLimits && r.creator == m.account.uid {
		r.hasCreatorRow = true
		rs.s.touchRow(roomCreatorTable, rowKey{uint64(r.thread.id)})
	}
	if m.joinedAtSeq == 0 {
		rs.recomputeCreator(r)
	}
}

// checkTallies recomputes each account's usage of the room limits, and compares it with the cached values.
func (rs *RoomSet) checkTallies() error {
	counted := RoomSet{tallies: map[UID]tally{}}
	for _, r := range rs.all {
		if !r.hasCreatorRow && !r.isSystemRoom() && r.creator != r.firstMember() {
			return fmt.Errorf("room %d has the creator %d, and the first member %d",
				r.thread.id, r.creator, r.firstMember())
		}
		counted.addToTally(r.creator, tally{roomsCreated: 1, activeRooms: int(bit(!r.archived))})
		for _, m := range r.members {
			if m.inviter() != 0 {
				counted.addToTally(m.inviter(), tally{membersAdded: 1})
			}
		}
	}
	for _, a := range rs.s.accounts {
		if got, want := rs.tallies[a.uid], counted.tallies[a.uid]; got != want {
			return fmt.Errorf("account %d has %+v, counted were %+v", a.uid, want, got)
		}
	}
	return nil
}

// roomCreatorTable has a row for each room whose creator left it at feature level Teams or later, and for each group DM
// that a message created. A room that was imported without messages has a row with account 0.
var roomCreatorTable = &row.Table{Name: "room_creator", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(memberKey))}

var roomCreatorState = &table{
	Table: roomCreatorTable, check: func(s *State) error { return s.rooms.checkTallies() },
	forget:  func(s *State, d deletion) { s.rooms.archiveExcessRooms(d) },
	loadRow: func(s *State, v []row.Value) error { return s.rooms.loadCreator(v) }, level: Teams,
	rows: func(s *State, each func(row.Row)) {
		for _, r := range s.rooms.all {
			if r.hasCreatorRow {
				each(r.creatorRow())
			}
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return s.rooms.byID(ConversationID(key[0])).creatorRow(), true
	},
	restore: restoresAsInBackup,
}

func (r *room) creatorRow() row.Row {
	return rowOf(roomCreatorTable, &memberKey{r.thread.id, r.creator})
}

func (rs *RoomSet) loadCreator(v []row.Value) error {
	var stored memberKey
	readRow(v, &stored)
	r := rs.byID(stored.room)
	uid := stored.account
	if r == nil || (uid != 0 && rs.s.byUID(uid) == nil) {
		return fmt.Errorf("no room %d, or no account %d", stored.room, stored.account)
	}
	r.hasCreatorRow = true
	rs.setCreator(r, uid)
	return nil
}

// addedByTable has a row for each membership that a join or invitation created at feature level Teams or later.
var addedByTable = &row.Table{
	Name: "membership_maker", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(storedAddedBy)),
}

// storedAddedBy is a row of addedByTable.
type storedAddedBy struct {
	memberKey
	addedBy UID
}

func (v *storedAddedBy) columns(c *columnVisitor) {
	v.memberKey.columns(c)
	c.number("maker", &v.addedBy)
}

var membershipMakerState = &table{
	Table: addedByTable, check: checkedElsewhere, // validated by checkTallies
	forget:  outlivesAccounts, // a row outlives the inviter, and is deleted with its membership
	loadRow: func(s *State, v []row.Value) error { return s.rooms.loadAddedBy(v) }, level: Teams,
	rows: func(s *State, each func(row.Row)) {
		for _, r := range s.rooms.all {
			for _, m := range r.members {
				if m.addedBy != 0 {
					each(m.addedByRow())
				}
			}
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if m := s.rooms.membership(key); m != nil && m.addedBy != 0 {
			return m.addedByRow(), true
		}
		return row.Row{}, false
	},
	restore: restoresAsInBackup,
}

func (rs *RoomSet) touchAddedBy(m *membership) { rs.s.touchRow(addedByTable, m.key()) }

func (m *membership) addedByRow() row.Row {
	return rowOf(addedByTable, &storedAddedBy{m.memberKey(), m.addedBy})
}

func (rs *RoomSet) loadAddedBy(v []row.Value) error {
	var stored storedAddedBy
	readRow(v, &stored)
	m := rs.membership(stored.key())
	by := rs.s.byUID(stored.addedBy)
	if m == nil || m.addedBy != 0 || by == nil {
		return fmt.Errorf("no membership of %d in room %d that account %d can have made",
			stored.account, stored.room, stored.addedBy)
	}
	m.addedBy = by.uid
	rs.addToTally(m.inviter(), tally{membersAdded: 1})
	return nil
}
