package chat

import "slices"

// From level Teams on, a private room announces who adds or removes whom, and who leaves: its members must know who
// reads along. An entry holds one message, so the commands that end memberships in many rooms announce nothing.

// announce writes the notice of a change of members, if the command has made one. It comes after the change, so a
// newcomer reads it and a former member does not. The result stays that of the change, and gets the notice's date.
func (s *State) announce(at Stamp, r *room, caller, user *account, wasMember bool, out *Outcome) {
	if at.Level < Teams || !r.private || r.archived || wasMember == (r.member(user) != nil) {
		return
	}
	// Without a third person there is nobody to tell. Programs that make a room for two rely on the
	// numbers of its messages.
	if !slices.ContainsFunc(r.members, func(m *membership) bool { return m.account != caller && m.account != user }) {
		return
	}
	text := "added " + user.name
	if user == caller {
		text = "left the room"
	} else if wasMember {
		text = "removed " + user.name
	}
	for _, m := range r.members {
		if m.unread(r.thread.last) == 0 { // the notice alone is no reason to look into the room
			m.read = r.thread.last + 1
			m.older = 0
			s.touchMark(m.account, r.thread.id)
		}
	}
	result := out.Result
	s.post(at, r, caller, Message{Notice: true, Body: text}, out)
	result.Date = at.Date
	out.Result = result
}

// announcementCost is what an invitation to a private room counts against the daily limit: its own notice, and that of
// the membership's end. So leaving and removing are free, and still bounded. Outsiders pay nothing, or a refusal would
// give the room away.
func (s *State) announcementCost(d *device, cmd Command) int64 {
	if c, ok := cmd.(ChangeRoom); ok && c.Op == InviteMember {
		if r := s.room(c.Room); r != nil && r.private && r.member(d.owner) != nil {
			return 2 * rowBytes
		}
	}
	return 0
}
