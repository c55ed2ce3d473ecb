package chat

import "slices"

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
	// Below feature level 13, a notice needs a third member to inform. That left the first added member out of the
	// room's history.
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
		if m.unread(r.thread.last) == 0 { // the notice alone should not make the room unread
			rs.skipNotice(at, m)
		}
	}
	result := out.Result
	rs.s.postToRoom(at, r, caller, Message{Notice: true, Body: text}, out)
	result.Date = at.Date
	out.Result = result
}

// announcementCost returns the bytes that an invitation to a private room counts towards the daily write limit: its own
// notice and the notice that will end the membership. Leaving and removing are therefore free but still bounded.
// Non-members are not charged, because a limit error would reveal the room. A bot pays for the notice about its join.
func (s *State) announcementCost(d *device, cmd Command) int64 {
	if c, ok := cmd.(ChangeRoom); ok && c.Op == JoinRoom && s.level >= levelJoinNotices {
		if r := s.rooms.find(c.Room); r != nil && r.readableBy(d.owner) && r.view(d.owner).isOutsideBot() {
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
