package chat

import (
	"fmt"

	"parley/core/row"
)

// A room is shown as new to a user who was added to it, until the user reads in it (Summary.Added). The read marker
// usually shows whether that has happened, but membership notices move the marker too. From feature level 13 on, a
// membership therefore records when only notices have moved it, so that adding five people shows the room to all five.

// isNewlyAdded reports whether another user added the member, who has read nothing since.
func (m *membership) isNewlyAdded() bool {
	// A private room also has a notice about the join (see postMembershipNotice).
	isAtStart := m.read <= m.joined+bit(m.room.private)
	return !m.room.isGroup() && m.inviter() != 0 && (isAtStart || m.onlyNoticesRead)
}

// skipNotice moves a member's read marker past the membership notice that is about to be posted.
func (rs *RoomSet) skipNotice(at Stamp, m *membership) {
	wasNew := m.isNewlyAdded() && !m.hasWritten()
	m.read = m.room.thread.last + 1
	m.olderOwnCount = 0
	rs.s.touchMark(m.account, m.room.thread.id)
	if at.Level >= levelAddedMembers && wasNew && !m.isNewlyAdded() {
		m.onlyNoticesRead = true
		rs.s.touchRow(addedMemberTable, m.key())
	}
}

// clearOnlyNoticesRead is called when a member marks the room as read or unread, writes in it or leaves it.
func (rs *RoomSet) clearOnlyNoticesRead(m *membership) {
	if m.onlyNoticesRead {
		m.onlyNoticesRead = false
		rs.s.touchRow(addedMemberTable, m.key())
	}
}

// addedMemberTable has a row for each membership whose onlyNoticesRead is set.
var addedMemberTable = &row.Table{Name: "added_member", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(memberKey))}

var addedMemberState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: addedMemberTable, check: checkedElsewhere,
	forget:  outlivesAccounts, // the rows are deleted with their memberships
	loadRow: func(s *State, v []row.Value) error { return s.rooms.loadAddedMember(v) }, level: Level13,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		m := s.rooms.membership(key)
		return numberRow(addedMemberTable, key[:]...), m != nil && m.onlyNoticesRead
	},
	rows: func(s *State, each func(row.Row)) {
		for _, r := range s.rooms.all {
			for _, m := range r.members {
				if m.onlyNoticesRead {
					each(rowOf(addedMemberTable, new(m.memberKey())))
				}
			}
		}
	},
	restore: restoresAsInBackup,
}

func (rs *RoomSet) loadAddedMember(v []row.Value) error {
	var stored memberKey
	readRow(v, &stored)
	m := rs.membership(stored.key())
	if m == nil || m.inviter() == 0 {
		return fmt.Errorf("account %d was not added to room %d", stored.account, stored.room)
	}
	m.onlyNoticesRead = true
	return nil
}
