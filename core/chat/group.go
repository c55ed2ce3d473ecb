package chat

import (
	"slices"
	"strings"

	"parley/core/row"
)

// A group is a conversation of three to nine people without a name of its own. It is a private room that is named after
// all its members, "ada,bob,cy", so the same people find the same one. Its first message makes it, nobody manages it,
// and its members never change. When one of them goes, it is archived.

// The size of a group, with the caller.
const (
	MinGroup = 3
	MaxGroup = 9
)

// BadGroup means that a group DM would have fewer than 3 or more than 9 people, including the sender.
// Rejected: send a DM to one person, or create a room for a larger group.
const BadGroup Code = "E_BAD_GROUP"

// IsGroup says whether a name is written as that of a group: names with commas between them, in any order. The caller's
// may be left out.
func IsGroup(name string) bool { return !IsRoom(name) && strings.IndexByte(name, ',') >= 0 }

func (r *room) isGroup() bool { return IsGroup(r.name) }

func (r *room) isOpenGroup() bool { return r.isGroup() && !r.archived }

// groupOf finds the people that a means by a list of names, by key, and their group. That is nil if they have none yet.
func (s *State) groupOf(a *account, names string) ([]*account, *room, Code) {
	people := []*account{a}
	for name := range strings.SplitSeq(names, ",") {
		other := s.seen(a, name)
		if other == nil {
			return nil, nil, NoSuchUser
		}
		if lookup(people, other.key, compareKey) == nil {
			people = insert(people, other, other.key, compareKey)
		}
	}
	if len(people) < MinGroup || len(people) > MaxGroup {
		return nil, nil, BadGroup
	}
	return people, s.room(Where{Name: groupName(people)}), OK
}

func groupName(people []*account) string {
	names := make([]string, len(people))
	for i, a := range people {
		names[i] = a.name
	}
	return strings.Join(names, ",")
}

func validGroupName(name string) bool {
	names := strings.Split(name, ",")
	return MinGroup <= len(names) && len(names) <= MaxGroup && !slices.ContainsFunc(names, func(name string) bool {
		return !validName(name)
	})
}

// groupView is view for a list of names. People who have said nothing yet are refused as in a direct conversation.
func (s *State) groupView(a *account, names string) (view, Code) {
	switch _, r, code := s.groupOf(a, names); {
	case code != OK:
		return view{}, code
	case r == nil || r.member(a) == nil:
		return view{}, NoSuchMessage
	default:
		return r.view(a), OK
	}
}

func (s *State) sendToGroup(at Stamp, from *account, c Send, out *Outcome) {
	people, r, code := s.groupOf(from, c.To)
	out.Result.Code = code
	if code != OK {
		return
	}
	if r == nil {
		if out.Result = s.refuseGroup(at, from, people, &c); out.Result.Code != OK {
			return
		}
		r = s.openGroup(at, from, people)
	}
	c.To = r.name
	s.sendToRoom(at, from, &c, out)
	for _, a := range people {
		noteSuspended(at, a, &out.Result)
	}
}

// refuseGroup checks the first message of a group. It counts as a room that the sender makes, and invites
// the others to.
func (s *State) refuseGroup(at Stamp, from *account, people []*account, c *Send) Result {
	switch {
	case c.ToUID != 0:
		return Result{Code: NoSuchRoom}
	case slices.ContainsFunc(people, from.blocks):
		return Result{Code: Blocked}
	case slices.ContainsFunc(people, func(a *account) bool { return a.blocks(from) }):
		return Result{Code: NotAllowed}
	case s.refuseBody(c.Body) != OK:
		return Result{Code: s.refuseBody(c.Body)}
	case c.ReplyTo != 0:
		return Result{Code: NoSuchMessage}
	}
	refusal := s.limitCreating(at, from)
	for _, a := range people {
		if refusal.Code == OK && a != from {
			refusal = s.limitJoining(at, &room{}, from, a)
		}
	}
	switch { // limitJoining has looked at one membership at a time
	case refusal.Code != OK:
	case s.reached(limitAdded, s.rooms.tallies[from.uid].added+len(people)-2):
		return s.refusedBy(limitAdded, TooManyRooms)
	case s.reached(limitClusterMemberships, s.rooms.memberships+len(people)-1):
		return s.refusedBy(limitClusterMemberships, TooManyRooms)
	}
	return refusal
}

func (s *State) openGroup(at Stamp, from *account, people []*account) *room {
	r := s.openRoom(at, groupName(people))
	r.private = true
	r.hasCreatorRow = true // all members join before the first message, so only a row can say who the creator is
	s.setCreator(r, from.uid)
	s.touchRow(roomCreatorTable, rowKey{uint64(r.thread.id)})
	for _, a := range people {
		s.noteMaker(at, s.join(r, a), from)
	}
	return r
}

// memberships salvages them, and archives the groups that have lost one: their names would lead some of
// their people nowhere.
func (m *mender) memberships(rows []row.Row) {
	for _, r := range rows {
		_ = m.s.loadMembership(r.Values) // one of a room or an account that is gone goes too
	}
	m.s.archiveWhere(uint64(len(m.s.rooms.live)), func(r *room) bool {
		return r.isGroup() && len(r.members) != strings.Count(r.name, ",")+1
	})
}
