package chat

import (
	"errors"
	"fmt"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

var roomTable = &row.Table{Name: "room", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(room))}

var roomState = &table{
	Table: roomTable, rows: func(s *State, each func(row.Row)) { s.rooms.rows(each) },
	rowAt:   func(s *State, key rowKey) (row.Row, bool) { return s.rooms.rowAt(key) },
	loadRow: func(s *State, v []row.Value) error { return s.rooms.load(v) },
	check:   func(s *State) error { return s.rooms.check() }, forget: outlivesAccounts,
	// Recovery from a corrupt store rebuilds the rooms together with the direct conversations.
	learn: (*mender).learnFromRoomRow, salvage: salvagedElsewhere,
	restore: restoresRooms,
}

// memberKey identifies an account in a room. Its columns start the rows that belong to one membership.
type memberKey struct {
	room    ConversationID
	account UID
}

func (v *memberKey) columns(c *columnVisitor) {
	c.number("room", &v.room)
	c.number("account", &v.account)
}

func (v memberKey) key() rowKey { return rowKey{uint64(v.room), uint64(v.account)} }

func (m *membership) memberKey() memberKey { return memberKey{m.room.thread.id, m.account.uid} }

var membershipTable = &row.Table{
	Name: "membership", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(storedMembership)),
}

// storedMembership is a row of membershipTable.
type storedMembership struct {
	memberKey
	joinedAtSeq, firstDeferredSeq uint64
	joinEventPending, owner       bool
}

func (v *storedMembership) columns(c *columnVisitor) {
	v.memberKey.columns(c)
	c.number("joined", &v.joinedAtSeq)
	c.number("deferred", &v.firstDeferredSeq)
	c.flag("unannounced", &v.joinEventPending)
	c.flag("owner", &v.owner)
}

var membershipState = &table{
	Table: membershipTable, rows: func(s *State, each func(row.Row)) { s.rooms.membershipRows(each) },
	rowAt:   func(s *State, key rowKey) (row.Row, bool) { return s.rooms.membershipRowAt(key) },
	loadRow: func(s *State, v []row.Value) error { return s.rooms.loadMembership(v) },
	check:   checkedElsewhere, // validated with their rooms
	learn:   (*mender).learnFromMembershipRow, salvage: (*mender).salvageMemberships,
	forget:  func(s *State, d deletion) { s.rooms.leaveAll(d.at, d.account, d.out) },
	restore: restoresMembers,
}

func (rs *RoomSet) touch(r *room) { rs.s.touchRow(roomTable, rowKey{uint64(r.thread.id)}) }

func (rs *RoomSet) touchMembership(m *membership) { rs.s.touchRow(membershipTable, m.key()) }

func (m *membership) key() rowKey { return rowKey{uint64(m.room.thread.id), uint64(m.account.uid)} }

// membership returns the membership with this row key, or nil.
func (rs *RoomSet) membership(key rowKey) *membership {
	if a := rs.s.byUID(UID(key[1])); a != nil {
		return lookup(a.rooms, ConversationID(key[0]), compareMembershipRoom)
	}
	return nil
}

func (rs *RoomSet) rows(each func(row.Row)) {
	for _, r := range rs.all {
		each(r.row())
	}
}

func (rs *RoomSet) membershipRows(each func(row.Row)) {
	for _, r := range rs.all {
		for _, m := range r.members {
			each(m.row())
		}
	}
}

func (rs *RoomSet) rowAt(key rowKey) (row.Row, bool) {
	if r := rs.byID(ConversationID(key[0])); r != nil {
		return r.row(), true
	}
	return row.Row{}, false // an import has turned the room into a direct conversation
}

func (rs *RoomSet) membershipRowAt(key rowKey) (row.Row, bool) {
	if m := rs.membership(key); m != nil {
		return m.row(), true
	}
	return row.Row{}, false
}

func (r *room) columns(c *columnVisitor) {
	c.number("id", &r.thread.id)
	c.number("last", &r.thread.last)
	c.flag("private", &r.private)
	c.flag("archived", &r.archived)
	c.flag("edited", &r.thread.edited)
	c.text("name", &r.name)
	c.text("topic", &r.topic)
	c.array("chain", r.thread.chain[:])
	c.bytes("places", &r.thread.places)
}

func (r *room) row() row.Row { return rowOf(roomTable, r) }

func (m *membership) row() row.Row {
	return rowOf(membershipTable, &storedMembership{m.memberKey(), m.joinedAtSeq, m.firstDeferredSeq, m.joinEventPending, m.owner})
}

func (rs *RoomSet) load(v []row.Value) error {
	r := roomOf(v)
	if err := r.check(); err != nil {
		return err
	}
	rs.add(r)
	return nil
}

func roomOf(v []row.Value) *room {
	r := new(room)
	readRow(v, r) // Load detects a wrong chain length because the row does not round-trip
	r.key = chars.Fold(r.name)
	return r
}

func (rs *RoomSet) loadMembership(v []row.Value) error {
	var stored storedMembership
	readRow(v, &stored)
	r := rs.byID(stored.room)
	a := rs.s.byUID(stored.account)
	if r == nil || a == nil || a.ended != 0 {
		return fmt.Errorf("no room %d, or no living account %d", stored.room, stored.account)
	}
	m := rs.addMembership(r, a, stored.joinedAtSeq)
	m.deferEventsFrom(stored.firstDeferredSeq)
	m.joinEventPending = stored.joinEventPending
	m.owner = stored.owner
	return nil
}

func (rs *RoomSet) check() error {
	live := 0
	memberships := 0
	for i, r := range rs.all {
		id := r.thread.id
		foundByID := (i == 0 || rs.all[i-1].thread.id < id) && rs.s.byID[id] == nil
		if !foundByID || (!r.archived && rs.find(Where{Name: r.key}) != r) {
			return fmt.Errorf("room %d (%s) is not found by its id or name", id, r.name)
		}
		if err := r.check(); err != nil {
			return fmt.Errorf("room %d (%s): %w", id, r.name, err)
		}
		live += int(bit(!r.archived))
		memberships += len(r.members)
	}
	ofAccounts := 0
	for _, a := range rs.s.accounts {
		deferred := 0
		for _, m := range a.rooms {
			deferred += int(bit(m.firstDeferredSeq != 0))
		}
		ofAccounts += len(a.rooms)
		if deferred != int(a.roomsDeferred) {
			return fmt.Errorf("account %d has %d rooms deferred, counted were %d", a.uid, deferred, a.roomsDeferred)
		}
	}
	if live != len(rs.unarchived) || memberships != rs.memberships || memberships != ofAccounts {
		return fmt.Errorf("%d rooms with %d names; %d memberships by room, %d by account, %d counted",
			live, len(rs.unarchived), memberships, ofAccounts, rs.memberships)
	}
	return nil
}

func (r *room) check() error {
	t := &r.thread
	hasValidName := validRoomName(r.name, levelLongRoomNames) || r.name == WarningRoom ||
		(r.private && validGroupDMName(r.name))
	switch {
	case !hasValidName || refuseTopic(r.topic) != OK:
		return errors.New("bad name or topic")
	case (t.last == 0) != (t.chain == Chain{}):
		return fmt.Errorf("last %d, chain %x", t.last, t.chain)
	case len(r.members) > maxMembersUpperBound:
		return fmt.Errorf("%d members", len(r.members))
	}
	for i, m := range r.members {
		if i > 0 && r.members[i-1].account.uid >= m.account.uid {
			return fmt.Errorf("member %d stands behind %d", m.account.uid, r.members[i-1].account.uid)
		}
		if err := m.check(); err != nil {
			return fmt.Errorf("member %d: %w", m.account.uid, err)
		}
	}
	_, err := t.decodePlaces()
	return err
}

func (m *membership) check() error {
	t := &m.room.thread
	switch {
	case lookup(m.account.rooms, t.id, compareMembershipRoom) != m:
		return errors.New("its account does not list the room")
	case m.joinedAtSeq > t.last, m.joinEventPending && m.firstDeferredSeq != m.joinedAtSeq+1,
		!m.joinEventPending && m.firstDeferredSeq != 0 && (m.firstDeferredSeq <= m.joinedAtSeq || m.firstDeferredSeq > t.last):
		return fmt.Errorf("joined at %d, deferred from %d, last %d", m.joinedAtSeq, m.firstDeferredSeq, t.last)
	}
	return m.readMark.check(m.firstUnread(), t.last)
}
