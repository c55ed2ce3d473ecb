package chat

import "fmt"

// RoomOverview is what administrators and operators see of every room. It has nothing that was written
// there, not even the topic.
type RoomOverview struct {
	ID   ConversationID `json:"id"`
	Name string         `json:"name"`
	// the oldest accounts among them, up to MaxShownOwners. From level Upkeep on, none that is suspended
	Owners   []string `json:"owners"`
	Members  int      `json:"members"`
	Private  bool     `json:"private"`
	Archived bool     `json:"archived"`

	RetentionSec int64 `json:"retention_sec,omitempty"` // its own, as in SetRetention
	Importing    bool  `json:"importing,omitempty"`     // nobody can read it until its import is finished
}

// MaxShownOwners bounds RoomOverview.Owners.
const MaxShownOwners = 5

// AllRooms gives a page of all rooms, by id from behind after. Groups are left out, as direct conversations are.
func (s *State) AllRooms(after ConversationID, limit int) (list []RoomOverview, more bool) {
	for _, r := range following(s.rooms.all, after, compareRoomID) {
		if r.isGroup() || r.isDeleted() {
			continue
		}
		if len(list) == limit {
			return list, true
		}
		list = append(list, s.overview(r, nil))
	}
	return list, false
}

// overview describes a room. The account but, which may be nil, is left out of its owners.
func (s *State) overview(r *room, but *account) RoomOverview {
	shown := RoomOverview{ID: r.thread.id, Name: r.name, Members: len(r.members), Private: r.private,
		Archived: r.archived, RetentionSec: r.retention}
	shown.Importing = r.importing
	for _, m := range r.members {
		if s.countsAsOwner(m) && m.account != but && len(shown.Owners) < s.sizes.ShownOwners {
			shown.Owners = append(shown.Owners, m.account.name)
		}
	}
	return shown
}

// ManageRoom lets an operator do what an administrator may do to a room without an owner: make one of its members the
// owner, or archive it. That leaves no notice, as an operator has no account. If it is done already, nothing happens.
type ManageRoom struct {
	Room  ConversationID
	Owner string // empty: archive the room
}

func (ManageRoom) info() Info {
	return Info{Kind: 22, Name: "manageroom", Level: Teams, From: FromOperators, Rate: Unlimited}
}

func (c ManageRoom) appendTo(b []byte) []byte {
	return appendText(appendNumber(b, uint64(c.Room)), c.Owner)
}

func (ManageRoom) decode(r *reader) Command {
	return ManageRoom{Room: ConversationID(r.number()), Owner: r.text()}
}

func (c ManageRoom) apply(s *State, x execution) { x.out.Result.Code = s.manageRoom(x.at, c, x.out) }

func (s *State) manageRoom(at Stamp, c ManageRoom, out *Outcome) Code {
	r := s.room(Where{ID: c.Room})
	user := s.recipient(c.Owner)
	switch appoints := c.Owner != ""; {
	case r == nil || r.isGroup() || (r.archived && appoints):
		return NoSuchRoom
	case appoints && user == nil:
		return NoSuchUser
	case appoints && r.member(user) == nil:
		return NotMember
	case r.archived, appoints && r.member(user).owner:
		return OK
	case s.hasOwner(r):
		return NotAllowed
	case appoints:
		s.appoint(at, r.member(user), out)
	default:
		s.archive(r)
	}
	out.Name = r.name
	return OK
}

// appoint makes a plain member an owner.
func (s *State) appoint(at Stamp, m *membership, out *Outcome) {
	m.owner = true
	s.touchMembership(m)
	s.tellRole(at, m, out)
}

func (c ManageRoom) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return roomDeed(out.Name, c.Owner)
}

// audit tells of a change that only the caller's role as an administrator has allowed.
func (c ChangeRoom) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case c.Op == CreateRoom:
		return "created " + out.Name
	case c.Op == ArchiveRoom:
		return roomDeed(out.Name, "")
	case c.Op == SetTopic:
		return "set the topic of " + out.Name
	case c.Op == RemoveMember:
		return fmt.Sprintf("removed %s from %s", c.User, out.Name)
	case c.Owner:
		return roomDeed(out.Name, c.User)
	}
	return ""
}

func roomDeed(room, owner string) string {
	if owner == "" {
		return "archived " + room
	}
	return fmt.Sprintf("made %s an owner of %s", owner, room)
}
