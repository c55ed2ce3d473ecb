package chat

import (
	"fmt"
	"slices"

	"parley/core/row"
)

// From feature level Teams on, a private room posts a notice when a member is added, is removed or leaves, because
// members need to know who can read their messages. An entry writes at most one message, so commands that remove
// memberships in many rooms post no notices.
//
// From feature level 13 on, a public room posts a notice when a bot joins it uninvited. A bot could otherwise
// join, read the history and leave without anyone noticing.

// postMembershipNotice posts the notice for a membership change, if the command made one. It runs after the change, so
// a new member sees the notice and a former member does not. The command's result is unchanged, except that it gets the
// notice's date.
func (rs *RoomSet) postMembershipNotice(at Stamp, r *room, caller, user *account, wasMember bool, out *Outcome) {
	isBotJoining := at.Level >= levelJoinNotices && user == caller && user.program && !wasMember
	isAnnounced := at.Level >= levelMembershipNotices && (r.private || isBotJoining)
	if !isAnnounced || r.archived || wasMember == (r.member(user) != nil) {
		return
	}
	// Below feature level 13, the notice is posted only if the room has a third member to read it, so adding the first
	// member left no trace in the room's history.
	isThird := func(m *membership) bool { return m.account != caller && m.account != user }
	if (at.Level < levelJoinNotices || !r.private) && !slices.ContainsFunc(r.members, isThird) {
		return
	}
	text := "added " + user.name
	if isBotJoining {
		text = "joined the room"
	} else if user == caller {
		text = "left the room"
	} else if wasMember {
		text = "removed " + user.name
	}
	for _, m := range r.members {
		if m.unreadCount(r.thread.last) == 0 { // the notice alone should not make the room unread
			rs.markMembershipNoticeRead(at, m)
		}
	}
	result := out.Result
	rs.s.postToRoom(at, r, caller, Message{Notice: true, Body: text}, out)
	result.Date = at.Date
	out.Result = result
}

// membershipNoticeCost returns the bytes that an invitation to a private room counts towards the daily write limit: its
// own notice and the notice that will end the membership. Leaving and removing are therefore free but still bounded.
// Non-members are not charged, because a limit error would reveal the room. A bot pays for the notice about its join.
func (s *State) membershipNoticeCost(d *device, cmd Command) int64 {
	if c, ok := cmd.(ChangeRoom); ok && c.Op == JoinRoom && s.level >= levelJoinNotices {
		if r := s.rooms.find(c.Room); r != nil && r.readableBy(d.owner) && r.view(d.owner).isNonMemberBot() {
			return rowBytes
		}
	}
	if c, ok := cmd.(ChangeRoom); ok && c.Op == InviteMember {
		if r := s.rooms.find(c.Room); r != nil && r.private && r.member(d.owner) != nil {
			return 2 * rowBytes
		}
	}
	return 0
}

// A room is shown as new to a user who was added to it, until the user reads in it (Summary.Added). The read marker
// usually shows whether that has happened, but membership notices move the marker too. From feature level 13 on, a
// membership therefore records when only notices have moved it, so that adding five people shows the room to all five.

// isNewlyAdded reports whether another user added the member, who has read nothing since.
func (m *membership) isNewlyAdded() bool {
	// A private room also has a notice about the join (see postMembershipNotice).
	isAtStart := m.lastReadSeq <= m.joinedAtSeq+bit(m.room.private)
	return !m.room.isGroupDM() && m.inviter() != 0 && (isAtStart || m.onlyNoticesRead)
}

// markMembershipNoticeRead moves a member's read marker past the membership notice that is about to be posted.
func (rs *RoomSet) markMembershipNoticeRead(at Stamp, m *membership) {
	wasNew := m.isNewlyAdded() && !m.hasWritten()
	m.lastReadSeq = m.room.thread.last + 1
	m.olderOwnCount = 0
	rs.s.touchReadMarker(m.account, m.room.thread.id)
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

// A role determines which actions a client offers, but no feed event tells all affected devices when a role changes.
// From feature level 13 on, those devices are therefore told to reload their data (Outcome.NotifyChanged).

// maxSignalledMembers is the size of the largest room in which all members are told that its owners have changed. Each
// device then sends several queries, so in a larger room only the owners are told.
const maxSignalledMembers = 200

// notifyOwnerChange tells a room's members that one of them has become or ceased to be an owner.
func (rs *RoomSet) notifyOwnerChange(at Stamp, r *room, changed *membership, out *Outcome) {
	if at.Level < levelRoleSignals {
		return
	}
	for _, m := range r.members {
		if m == changed || m.owner || len(r.members) <= rs.s.sizes.SignalledMembers {
			out.notifyChanged(m.account)
		}
	}
}
