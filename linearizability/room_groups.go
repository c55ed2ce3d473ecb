package linearizability

import (
	"slices"
	"strings"
)

// The specification of groups, written from core/chat/rules/conversations.md. A group is a private room without owners.
// Its name is the folded names of all its members, in order.

const (
	minGroup = 3
	maxGroup = 9

	codeBadGroup = "E_BAD_GROUP"
)

func isGroupName(name string) bool { return !isRoomName(name) && strings.Contains(name, ",") }

func (c roomCall) namesGroup() bool { return isGroupName(c.where) }
func (r *room) isGroup() bool       { return isGroupName(r.name) }

// mayOpenGroup says that o may be the first message of a group.
func (o *operation) mayOpenGroup() bool {
	isPlainSend := o.sendsToGroup() && o.root == 0
	return isPlainSend && (o.unknown() || (o.ok() && o.ans.Seq == 1))
}

func (o *operation) sendsToGroup() bool { return o.verb == RoomSend && o.namesGroup() }

// findGroup looks up the group that a call names. If its people have none yet, a plain message makes it.
func (x *roomStep) findGroup() string {
	st := x.st
	people, code := x.people()
	name := x.sp.groupName(people)
	group := x.s.roomNamed(name)
	missedByOrder := st.verb != RoomMembers && name != st.where && st.code() == codeNoSuchRoom
	switch {
	case st.verb != RoomSend && !st.worksInDirect() && (group == nil || missedByOrder):
		return codeNoSuchRoom // a change, which no group allows, need not find it by the names in any order
	case st.code() == codeNoSuchUser && x.sp.mayBeOlder(st): // below level 7 the names are taken for one
		return codeNoSuchUser
	case code != "":
		return code
	case group != nil:
		x.room = *group
		return ""
	case st.verb != RoomSend || st.replies():
		return codeNoSuchMessage
	}
	return x.openGroup(name, people)
}

// people are the caller and the accounts that it names, each once.
func (x *roomStep) people() (list []int32, code string) {
	list = []int32{x.me.account}
	for name := range strings.SplitSeq(x.st.where, ",") {
		key, known := slices.BinarySearch(x.sp.keys, name)
		if !known || x.sp.seen(x.s, x.st, int32(key)) == nobody {
			return nil, codeNoSuchUser
		}
		if acct := x.s.names[key]; !slices.Contains(list, acct) {
			list = append(list, acct)
		}
	}
	if len(list) < minGroup || len(list) > maxGroup {
		return nil, codeBadGroup
	}
	return list, ""
}

func (sp *spec) groupName(people []int32) string {
	var names []string
	for _, acct := range people {
		names = append(names, sp.keys[sp.signups[acct].key])
	}
	slices.Sort(names)
	return strings.Join(names, ",")
}

func (x *roomStep) openGroup(name string, people []int32) string {
	me := x.me.account
	switch {
	case x.st.roomID != 0:
		return codeNoSuchRoom
	case slices.ContainsFunc(people, func(other int32) bool { return x.sp.blocks(x.s, me, other) }):
		return codeBlocked
	case slices.ContainsFunc(people, func(other int32) bool { return x.sp.blocks(x.s, other, me) }):
		return codeNotAllowed
	case x.s.isTooLarge(x.st):
		return codeTooLarge
	}
	x.room = room{no: x.sp.roomNo(roomKey{call: x.st.ID}), name: name, id: x.st.at, private: true, creator: me}
	for _, acct := range people {
		if x.refusedByLimit(acct) {
			return codeTooManyRooms
		}
		x.room.admit(acct, me)
	}
	return ""
}

// mayBeNamed says whether the account of the feed may be one of the people of a message to a group.
func (w *follower) mayBeNamed(o *operation) bool {
	signup := w.signupOf[w.uid]
	return w.mayBeBy(o, w.uid) || signup == nil || (o.lists(signup) && !w.precedes(o, signup))
}

// isNamed says that it surely is, unless the account was deleted by then.
func (w *follower) isNamed(o *operation) bool {
	signup := w.signupOf[w.uid]
	return signup != nil && o.lists(signup) && w.precedes(signup, o)
}

// lists says that a call names a group, and in it the name of a signup.
func (c roomCall) lists(signup *operation) bool {
	return c.namesGroup() && slices.Contains(strings.Split(c.where, ","), fold(signup.userName()))
}
