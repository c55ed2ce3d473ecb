package chat

import (
	"fmt"

	"parley/core/chat/internal/codec"
)

// RoomOverview is the view that administrators and operators have of any room. It contains no content, not even the
// topic.
type RoomOverview struct {
	ID   ConversationID `json:"id"`
	Name string         `json:"name"`
	// Owners lists up to MaxShownOwners of the room's owners, oldest account first. From feature level Upkeep on, it
	// omits suspended owners.
	Owners   []string `json:"owners"`
	Members  int      `json:"members"`
	Private  bool     `json:"private"`
	Archived bool     `json:"archived"`

	// RetentionSec is the room's own message retention period, as set by SetRetention.
	RetentionSec int64 `json:"retention_sec,omitempty"`
	Importing    bool  `json:"importing,omitempty"` // hidden until its import finishes
}

// MaxShownOwners is the maximum length of RoomOverview.Owners.
const MaxShownOwners = 5

// Overviews returns a page of all rooms with IDs above after, in ID order. It omits deleted rooms, group DMs and direct
// conversations.
func (rs *RoomSet) Overviews(after ConversationID, limit int) (list []RoomOverview, more bool) {
	for _, r := range sortedAfter(rs.all, after, compareRoomID) {
		if r.isGroupDM() || r.isDeleted() {
			continue
		}
		if len(list) == limit {
			return list, true
		}
		list = append(list, rs.overview(r, nil))
	}
	return list, false
}

// overview summarises a room for administrators. The list of owners omits the given account, which may be nil.
func (rs *RoomSet) overview(r *room, but *account) RoomOverview {
	shown := RoomOverview{ID: r.thread.id, Name: r.name, Members: len(r.members), Private: r.private,
		Archived: r.archived, RetentionSec: r.retention}
	shown.Importing = r.importing
	for _, m := range r.members {
		if rs.countsAsOwner(m) && m.account != but && len(shown.Owners) < rs.s.sizes.ShownOwners {
			shown.Owners = append(shown.Owners, m.account.name)
		}
	}
	return shown
}

// ManageRoom lets an operator appoint an owner for a room that has none, or archive it, as an administrator can. It
// posts no notice, because an operator has no account. It is idempotent.
//
// From feature level 13 on, the owner of a private room that all members have left need not be a member. The
// owner joins the room and can read its whole history, which would otherwise be lost.
type ManageRoom struct {
	Room  ConversationID
	Owner string // the member to appoint; if empty, the room is archived
}

func (ManageRoom) info() Info {
	return Info{Kind: 22, Name: "manageroom", Level: Teams, From: FromOperators, Rate: Unlimited}
}

func (c ManageRoom) fields(v *codec.Visitor) Command {
	v.Number(&c.Room)
	v.Text(&c.Owner)
	return c
}

func (c ManageRoom) apply(s *State, x execution) { x.out.Result.Code = s.rooms.manage(x.at, c, x.out) }

func (rs *RoomSet) manage(at Stamp, c ManageRoom, out *Outcome) Code {
	r := rs.find(Where{ID: c.Room})
	user := rs.s.recipient(c.Owner)
	if at.Level >= levelRoomAdoption && c.Owner != "" && r.isAdoptableBy(user) {
		return rs.adopt(at, r, user, out)
	}
	switch appoints := c.Owner != ""; {
	case r == nil || r.isGroupDM() || (r.archived && appoints):
		return NoSuchRoom
	case appoints && user == nil:
		return NoSuchUser
	case appoints && r.member(user) == nil:
		return NotMember
	case r.archived, appoints && r.member(user).owner:
		return OK
	case rs.hasOwner(r):
		return NotAllowed
	case appoints:
		rs.appointOwner(at, r.member(user), out)
	default:
		rs.archive(r)
	}
	out.Name = r.name
	return OK
}

// isAdoptableBy reports whether an operator may make user the owner of r. That requires a private room that has no
// members or, in case of a retry, that user already owns. Both r and user may be nil.
func (r *room) isAdoptableBy(user *account) bool {
	if r == nil || !r.private || r.isGroupDM() {
		return false
	}
	isAbandoned := len(r.members) == 0 && !r.importing && r.key != WarningRoom
	return isAbandoned || (user != nil && r.ownedBy(user))
}

// adopt makes user the owner of an abandoned private room, and reopens the room if possible.
func (rs *RoomSet) adopt(at Stamp, r *room, user *account, out *Outcome) Code {
	switch {
	case user == nil:
		return NoSuchUser
	case r.ownedBy(user):
		return OK
	}
	// If another room has taken the name or a limit is reached, the room stays archived, but its owner can read it.
	rs.unarchive(r)
	m := rs.join(r, user)
	m.owner = true
	rs.s.imports.grantHistory(m, 1)
	rs.s.emitJoined(at, m, out)
	out.Name = r.name
	return OK
}

// appointOwner promotes a room member to owner.
func (rs *RoomSet) appointOwner(at Stamp, m *membership, out *Outcome) {
	m.owner = true
	rs.touchMembership(m)
	rs.s.emitRoleChange(at, m, out)
}

func (c ManageRoom) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return describeRoomChange(out.Name, c.Owner)
}

// audit returns the audit log text for a room change that the caller could make only as an administrator, and "" for
// any other change.
func (c ChangeRoom) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case c.Op == CreateRoom:
		return "created " + out.Name
	case c.Op == ArchiveRoom:
		return describeRoomChange(out.Name, "")
	case c.Op == SetTopic:
		return "set the topic of " + out.Name
	case c.Op == RemoveMember:
		return fmt.Sprintf("removed %s from %s", c.User, out.Name)
	case c.Owner:
		return describeRoomChange(out.Name, c.User)
	}
	return ""
}

func describeRoomChange(room, owner string) string {
	if owner == "" {
		return "archived " + room
	}
	return fmt.Sprintf("made %s an owner of %s", owner, room)
}
