package chat

import (
	"slices"
	"strings"

	"parley/core/row"
)

// A group DM is an unnamed conversation of three to nine users. It is implemented as a private room named after all its
// members, such as "ada,bob,cy", so the same users always get the same room. Its first message creates it. It has no
// owner and fixed members, and is archived when a member is removed.

// The size limits of a group DM, including the caller.
const (
	MinGroupDMMembers = 3
	MaxGroupDMMembers = 9
)

// BadGroup means that a group DM would have fewer than 3 or more than 9 people, including the sender.
// Rejected: send a DM to one person, or create a room for a larger group.
const BadGroup Code = "E_BAD_GROUP"

// IsGroup reports whether a name has the syntax of a group DM: comma-separated account names in any order. The caller's
// own name may be omitted.
func IsGroup(name string) bool { return !IsRoom(name) && strings.IndexByte(name, ',') >= 0 }

func (r *room) isGroupDM() bool { return IsGroup(r.name) }

func (r *room) isActiveGroupDM() bool { return r.isGroupDM() && !r.archived }

// resolveGroupDM resolves a comma-separated list of user names as the given account sees them. It returns the accounts,
// including that one and sorted by name, and their group DM, which is nil if it does not exist yet.
func (rs *RoomSet) resolveGroupDM(a *account, names string) ([]*account, *room, Code) {
	people := []*account{a}
	for name := range strings.SplitSeq(names, ",") {
		other := rs.s.seen(a, name)
		if other == nil {
			return nil, nil, NoSuchUser
		}
		if lookup(people, other.key, compareKey) == nil {
			people = insert(people, other, other.key, compareKey)
		}
	}
	if len(people) < MinGroupDMMembers || len(people) > MaxGroupDMMembers {
		return nil, nil, BadGroup
	}
	return people, rs.find(Where{Name: groupDMName(people)}), OK
}

func groupDMName(people []*account) string {
	names := make([]string, len(people))
	for i, a := range people {
		names[i] = a.name
	}
	return strings.Join(names, ",")
}

func validGroupDMName(name string) bool {
	names := strings.Split(name, ",")
	return MinGroupDMMembers <= len(names) && len(names) <= MaxGroupDMMembers && !slices.ContainsFunc(names, func(name string) bool {
		return !validName(name)
	})
}

// groupDMView returns an account's view of the group DM with the listed users. A group without messages yields
// NoSuchMessage, like a direct conversation.
func (rs *RoomSet) groupDMView(a *account, names string) (view, Code) {
	switch _, r, code := rs.resolveGroupDM(a, names); {
	case code != OK:
		return view{}, code
	case r == nil || r.member(a) == nil:
		return view{}, NoSuchMessage
	default:
		return r.view(a), OK
	}
}

func (rs *RoomSet) sendToGroup(at Stamp, from *account, c Send, out *Outcome) {
	people, r, code := rs.resolveGroupDM(from, c.To)
	out.Result.Code = code
	if code != OK {
		return
	}
	if r == nil {
		if out.Result = rs.refuseNewGroupDM(at, from, people, &c); out.Result.Code != OK {
			return
		}
		r = rs.createGroupDM(at, from, people)
	}
	c.To = r.name
	rs.s.sendToRoom(at, from, &c, out)
	for _, a := range people {
		noteSuspended(at, a, &out.Result)
	}
}

// refuseNewGroupDM returns an error result unless the sender may start a group DM with this message. For the room limits,
// that counts as creating a room and inviting the other members.
func (rs *RoomSet) refuseNewGroupDM(at Stamp, from *account, people []*account, c *Send) Result {
	s := rs.s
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
	refusal := rs.checkCreateLimits(at, from)
	for _, a := range people {
		if refusal.Code == OK && a != from {
			refusal = rs.checkJoinLimits(at, &room{}, from, a)
		}
	}
	switch { // checkJoinLimits checked each membership separately, so check their sum
	case refusal.Code != OK:
	case s.isAtLimit(limitAdded, rs.tallies[from.uid].membersAdded+len(people)-2):
		return s.limitError(limitAdded, TooManyRooms)
	case s.isAtLimit(limitClusterMemberships, rs.memberships+len(people)-1):
		return s.limitError(limitClusterMemberships, TooManyRooms)
	}
	return refusal
}

func (rs *RoomSet) createGroupDM(at Stamp, from *account, people []*account) *room {
	r := rs.createEmpty(at, groupDMName(people))
	r.private = true
	// A room's creator is normally inferred from who joined first. Here all members join together, so the creator must
	// be stored in a row.
	r.hasCreatorRow = true
	rs.setCreator(r, from.uid)
	rs.s.touchRow(roomCreatorTable, rowKey{uint64(r.thread.id)})
	for _, a := range people {
		rs.recordAddedBy(at, rs.join(r, a), from)
	}
	return r
}

// salvageMemberships recovers the room memberships from a corrupt store. It archives group DMs that have lost a member,
// because their names would no longer work for that user.
func (m *mender) salvageMemberships(rows []row.Row) {
	for _, r := range rows {
		_ = m.s.rooms.loadMembership(r.Values) // a membership of a lost room or account is dropped
	}
	m.s.rooms.archiveWhere(uint64(len(m.s.rooms.unarchived)), func(r *room) bool {
		return r.isGroupDM() && len(r.members) != strings.Count(r.name, ",")+1
	})
}
