package linearizability

import (
	"fmt"
	"slices"
	"strings"
)

// membership identifies an account in a private room.
type membership struct{ room, uid uint64 }

// privateRooms holds what the responses reveal about the members of private rooms and group DMs.
type privateRooms struct {
	createCalls map[uint64]*call       // the call that created each private room, by ID
	groups      map[uint64][]string    // the names of each group DM's members, by ID
	joinCalls   map[membership][]*call // the calls that added an account
	leaveCalls  map[membership][]*call // the calls that removed an account
	inviteCalls map[string][]*call     // by name, the calls that may have added an account to any room

	firstInvite, firstRoomInvite int64 // when the first invite, and the first one with rooms, was created
}

// auditPrivacy checks that no account reads or receives messages of a DM or private room while the history proves that
// it is not a member.
func (k *checker) auditPrivacy() {
	rooms := k.findPrivateRooms()
	for _, c := range k.calls {
		if c.succeeded() && c.isPageRead() && len(c.answer.Rows) > 0 {
			in := k.objectOf(c)
			uid := k.uidByDevice[c.Dev]
			if v := k.verdictOnAccess(rooms, uid, in, c); v != Pass {
				k.reportNonMemberRead(v, fmt.Sprintf("%s read %s (call %d)", k.describeAccount(uid), k.objectName(in), c.ID), c)
			}
		}
	}
	for p := range k.pushes {
		sent := k.all.byObject[p.in].ackedSend(p.Seq)
		during := &call{to: int64(p.T + k.history.Meta.Skew)}
		if p.isMessage() && sent != nil { // a member may receive a message after leaving
			during = sent.call
		}
		v := k.verdictOnAccess(rooms, p.uid, p.in, during)
		if v == Illegal && !k.hasAllClients && p.in.room != 0 && during.sharedCallFields == nil {
			v = Unknown // an unrecorded invitation's notice may not have been read yet
		}
		if v != Pass {
			k.reportNonMemberRead(v, fmt.Sprintf("%s received event %d of feed %d from %s",
				k.describeAccount(p.uid), p.N, p.feed.id, k.objectName(p.in)))
		}
	}
}

func (k *checker) reportNonMemberRead(v Verdict, what string, calls ...*call) {
	if v == Illegal {
		k.report.add(v, RulePrivacy, what+" without being a member", calls...)
	} else {
		k.report.add(v, RulePrivacy, what+", and may have become a member in a way that was not recorded", calls...)
	}
}

func (k *checker) findPrivateRooms() *privateRooms {
	r := &privateRooms{createCalls: map[uint64]*call{}, groups: map[uint64][]string{}, joinCalls: map[membership][]*call{},
		leaveCalls: map[membership][]*call{}, inviteCalls: map[string][]*call{},
		firstInvite: endOfTime, firstRoomInvite: endOfTime}
	for _, c := range k.calls {
		member := membership{c.answer.Room, c.answer.UID}
		switch {
		case c.isRejected():
		case c.isRoomOp(RoomCreatePrivate) && c.succeeded() && k.uidByDevice[c.Dev] != 0:
			r.createCalls[member.room] = c
			member.uid = k.uidByDevice[c.Dev]
			r.joinCalls[member] = append(r.joinCalls[member], c)
		case c.isRoomOp(RoomSend) && c.succeeded() && c.namesGroup() && len(k.deviceNames[c.Dev]) == 1:
			r.groups[member.room] = append(strings.Split(lowerASCII(c.To), ","), k.deviceNames[c.Dev][0])
		case c.isRoomOp(RoomInvite, RoomJoin) && c.succeeded():
			r.joinCalls[member] = append(r.joinCalls[member], c)
		case c.isRoomOp(RoomLeave, RoomRemove) && c.succeeded():
			r.leaveCalls[member] = append(r.leaveCalls[member], c)
		case c.isRoomOp(RoomInvite), c.isAdminOp(AdminManageRoom):
			r.inviteCalls[lowerASCII(c.Name)] = append(r.inviteCalls[lowerASCII(c.Name)], c)
		case c.isAdminOp(AdminInvite, AdminInviteGuest) && c.Body != "":
			r.firstRoomInvite = min(r.firstRoomInvite, c.from)
		case c.isAdminOp(AdminInvite, AdminInviteGuest, AdminOther): // older recordings omit an invite's rooms
			r.firstInvite = min(r.firstInvite, c.from)
		}
	}
	return r
}

// verdictOnAccess returns Illegal if an account was outside a conversation for the whole of a call.
func (k *checker) verdictOnAccess(r *privateRooms, uid uint64, in object, during *call) Verdict {
	name := k.names[uid]
	isNamed := func(member string) bool { return strings.Trim(member, " @") == name }
	switch {
	case uid == 0 || name == "":
		return Pass
	case in.isDirect() && !in.has(uid):
		return Illegal
	case r.groups[in.room] != nil && !slices.ContainsFunc(r.groups[in.room], isNamed):
		return Illegal
	case r.createCalls[in.room] == nil:
		return Pass
	}
	member := membership{in.room, uid}
	leftAt := int64(-1) // when the last removal started that was complete before the call
	for _, exit := range r.leaveCalls[member] {
		if exit.to < during.from {
			leftAt = exit.from
		}
	}
	mayLast := func(entry *call) bool { return entry.from <= during.to && entry.to >= leftAt }
	signedUpSince := func(invite int64) bool {
		return slices.ContainsFunc(k.signUps[name], func(c *call) bool {
			return c.to >= max(invite, r.createCalls[in.room].from) && invite != endOfTime && mayLast(c)
		})
	}
	switch {
	case slices.ContainsFunc(r.joinCalls[member], mayLast), slices.ContainsFunc(r.inviteCalls[name], mayLast),
		signedUpSince(r.firstRoomInvite):
		return Pass
	case signedUpSince(r.firstInvite), k.mayLackCallsIn(in):
		return Unknown
	}
	return Illegal
}

// mayLackCallsIn reports whether a client that was not recorded may have changed a room's members. Such a change posts a
// notice, which then has no recorded call.
func (k *checker) mayLackCallsIn(room object) bool {
	p := k.all.byObject[room]
	hasUnrecorded := p == nil || p.filledSeqCount > 0 || p.hasGaps()
	return !k.hasAllClients && (k.unrecordedAccountText != "" || hasUnrecorded)
}
