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
	created map[uint64]*call       // the call that created each private room, by ID
	groups  map[uint64][]string    // the names of each group DM's members, by ID
	entries map[membership][]*call // the calls that added an account
	exits   map[membership][]*call // the calls that removed an account
	invited map[string][]*call     // by name, the calls that may have added an account to any room

	firstInvite, firstRoomInvite int64 // when the first invite was created, and the first that names rooms
}

// auditPrivacy checks that nobody reads or receives a DM or private room while the history proves them to be outside it.
func (k *checker) auditPrivacy() {
	rooms := k.findPrivateRooms()
	for _, c := range k.calls {
		if c.ok() && c.isPage() && len(c.answer.Rows) > 0 {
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
			v = Unknown // no response need show the notice of an unrecorded invitation yet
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
	r := &privateRooms{created: map[uint64]*call{}, groups: map[uint64][]string{}, entries: map[membership][]*call{},
		exits: map[membership][]*call{}, invited: map[string][]*call{}, firstInvite: endOfTime, firstRoomInvite: endOfTime}
	for _, c := range k.calls {
		member := membership{c.answer.Room, c.answer.UID}
		switch {
		case c.refused():
		case c.inRoom(RoomCreatePrivate) && c.ok() && k.uidByDevice[c.Dev] != 0:
			r.created[member.room] = c
			member.uid = k.uidByDevice[c.Dev]
			r.entries[member] = append(r.entries[member], c)
		case c.inRoom(RoomSend) && c.ok() && c.namesGroup() && len(k.deviceNames[c.Dev]) == 1:
			r.groups[member.room] = append(strings.Split(lowerASCII(c.To), ","), k.deviceNames[c.Dev][0])
		case c.inRoom(RoomInvite, RoomJoin) && c.ok():
			r.entries[member] = append(r.entries[member], c)
		case c.inRoom(RoomLeave, RoomRemove) && c.ok():
			r.exits[member] = append(r.exits[member], c)
		case c.inRoom(RoomInvite), c.isAdmin(AdminManageRoom):
			r.invited[lowerASCII(c.Name)] = append(r.invited[lowerASCII(c.Name)], c)
		case c.isAdmin(AdminInvite, AdminInviteGuest) && c.Body != "":
			r.firstRoomInvite = min(r.firstRoomInvite, c.from)
		case c.isAdmin(AdminInvite, AdminInviteGuest, AdminOther): // older recordings omit an invite's rooms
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
	case r.created[in.room] == nil:
		return Pass
	}
	member := membership{in.room, uid}
	leftAt := int64(-1) // when the last removal started that was complete before the call
	for _, exit := range r.exits[member] {
		if exit.to < during.from {
			leftAt = exit.from
		}
	}
	mayLast := func(entry *call) bool { return entry.from <= during.to && entry.to >= leftAt }
	signedUpSince := func(invite int64) bool {
		return slices.ContainsFunc(k.signUps[name], func(c *call) bool {
			return c.to >= max(invite, r.created[in.room].from) && invite != endOfTime && mayLast(c)
		})
	}
	switch {
	case slices.ContainsFunc(r.entries[member], mayLast), slices.ContainsFunc(r.invited[name], mayLast),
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
	hasUnrecorded := p == nil || p.filled > 0 || p.hasGaps()
	return !k.hasAllClients && (k.unrecordedAccountText != "" || hasUnrecorded)
}
