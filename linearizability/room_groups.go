package linearizability

import (
	"slices"
	"strings"
)

// This file models group DMs, as specified in docs/internals/rules/conversations.md. A group DM is a private room without
// owners. Its name is the sorted, comma-separated list of its members' case-folded names.

const (
	minGroup = 3
	maxGroup = 9

	codeBadGroup = "E_BAD_GROUP"
)

func isGroupName(name string) bool { return !isRoomName(name) && strings.Contains(name, ",") }

func (c roomCall) namesGroup() bool { return isGroupName(c.where) }
func (r *room) isGroup() bool       { return isGroupName(r.name) }

// mayOpenGroup reports whether o may be the first message of a group DM.
func (o *operation) mayOpenGroup() bool {
	isPlainSend := o.sendsToGroup() && o.root == 0
	return isPlainSend && (o.unknown() || (o.ok() && o.ans.Seq == 1))
}

func (o *operation) sendsToGroup() bool { return o.verb == RoomSend && o.namesGroup() }

// findGroup looks up the group DM that the call names. If it does not exist yet, a message that is not a reply creates
// it.
func (x *roomStep) findGroup() string {
	st := x.st
	people, code := x.participants()
	name := x.sp.groupName(people)
	group := x.s.roomNamed(name)
	missedByOrder := st.verb != RoomMembers && name != st.where && st.code() == codeNoSuchRoom
	switch {
	case st.verb != RoomSend && !st.worksInDirect() && (group == nil || missedByOrder):
		// Group DMs allow no room changes, so servers need not find the group for such a command if the names are in a
		// different order.
		return codeNoSuchRoom
	case st.code() == codeNoSuchUser && x.sp.mayBeBelowLevel7(st): // below level 7, the list is parsed as one name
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

// participants returns the caller and the accounts that the call names, without duplicates.
func (x *roomStep) participants() (list []int32, code string) {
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
		if x.isRejectedByLimit(acct) {
			return codeTooManyRooms
		}
		x.room.addMember(acct, me)
	}
	return ""
}

// mayBeParticipant reports whether the feed's account may be a participant of the group DM that o sends to.
func (w *follower) mayBeParticipant(o *operation) bool {
	signup := w.signupOf[w.uid]
	return w.callerMayBe(o, w.uid) || signup == nil || (o.namesParticipant(signup) && !w.precedes(o, signup))
}

// isParticipant reports whether the feed's account is definitely a participant of the group DM that o sends to, unless
// it was deleted by then.
func (w *follower) isParticipant(o *operation) bool {
	signup := w.signupOf[w.uid]
	return signup != nil && o.namesParticipant(signup) && w.precedes(signup, o)
}

// namesParticipant reports whether the call names a group DM that includes the name registered by signup.
func (c roomCall) namesParticipant(signup *operation) bool {
	return c.namesGroup() && slices.Contains(strings.Split(c.where, ","), fold(signup.userName()))
}
