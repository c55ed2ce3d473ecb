package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models the rooms that an invite names, and who is told about a sign-up, as specified in
// docs/internals/rules/conversations.md.

// acceptsInviteFrom reports whether an invite from this creator, who is nil for an operator, can add users to the room
// at a log position. v may be nil.
func (v *Conversation) acceptsInviteFrom(creator *Account, pos uint64) bool {
	if v == nil || !v.Active(pos) || v.key.at(pos) == chat.WarningRoom {
		return false
	}
	return !v.privateAt(pos) || (creator != nil && v.Member(creator, pos) != nil)
}

// resolveInviteRooms returns the rooms in a comma-separated list, oldest first.
func (m *Model) resolveInviteRooms(creator *Account, list string) (rooms []*Conversation, refused chat.Result) {
	for _, name := range valueIf(list != "", strings.Split(list, ",")) {
		v := m.findRoom(chat.Where{Name: name}, Now)
		if !v.acceptsInviteFrom(creator, Now) {
			return nil, chat.Result{Code: chat.NoSuchRoom, Label: name}
		}
		rooms = append(rooms, v)
	}
	slices.SortFunc(rooms, func(x, y *Conversation) int { return cmp.Compare(x.ID, y.ID) })
	rooms = slices.Compact(rooms)
	return rooms, valueIf(len(rooms) > 20, chat.Result{Code: chat.BadInvite, Label: "rooms"})
}

// listedRoomsAt returns the rooms that the invite still names at a log position.
func (v *invite) listedRoomsAt(pos uint64) []*Conversation {
	return filter(v.rooms, func(room *Conversation) bool { return logRange{until: v.roomsRemovedAt[room]}.has(pos) })
}

// dropFromSharedInvites takes a private room out of the invites that a user who was removed from it could know.
func (m *Model) dropFromSharedInvites(room *Conversation, removed *Account) {
	for _, v := range valueIf(room.Private && !m.usesStopList(), m.invites) {
		if removed.mayKnowInvite(v, Now) && slices.Contains(v.listedRoomsAt(Now), room) {
			m.dropRoom(v, room)
		}
	}
}

func (m *Model) dropRoom(v *invite, room *Conversation) {
	if v.roomsRemovedAt == nil {
		v.roomsRemovedAt = map[*Conversation]uint64{}
	}
	v.roomsRemovedAt[room] = m.stamp.Index
}

// roomsAt returns the rooms to which the invite can add users at a log position.
func (v *invite) roomsAt(pos uint64) []*Conversation {
	return filter(v.listedRoomsAt(pos), func(room *Conversation) bool { return room.acceptsInviteFrom(v.creator, pos) })
}

func (v *invite) roomNamesAt(pos uint64) string {
	var names []string
	for _, room := range v.roomsAt(pos) {
		names = append(names, room.name.at(pos))
	}
	return strings.Join(names, ",")
}

// joinInviteRooms adds an account to the rooms of the invite that it has used, which may be nil, and requires the
// notices about that.
func (m *Model) joinInviteRooms(v *invite, a *Account) {
	if v == nil {
		return
	}
	for _, room := range v.roomsAt(Now) {
		by := cmp.Or(valueIf(room.Private || a.Guest(), v.creator), a)
		if room.Member(a, Now) != nil || m.checkRoomLimits(by, a, room).Code != chat.OK {
			continue
		}
		m.observer.RecordMark(coverage.JoinedByInvite)
		m.addMember(room, a, by)
		if room.Private || a.Guest() {
			m.expectNoticeAbout([]*Account{a}, a)
			m.scheduler.notices[len(m.scheduler.notices)-1].joinedRoom = room
		}
	}
	joined := count(v.roomsAt(Now), func(room *Conversation) bool { return room.Member(a, Now) != nil })
	hasMissed := joined < len(v.listedRoomsAt(Now))
	m.markIf(hasMissed, coverage.InviteRoomMissed)
	isAlone := a.Guest() && len(a.rooms) == 0
	hasHost := a.Guest() && v.creator != nil
	if hasHost {
		a.inviter.set(m.stamp.Index, v.creator)
	}
	if isAlone {
		m.expectNoticeAbout([]*Account{a}, a, "Only you can read", "not in any room",
			cmp.Or(v.creator, &Account{Name: "administrators"}).Name)
	}
	if isAlone || hasHost || hasMissed {
		to := []*Account{v.creator}
		if v.creator == nil {
			to = m.notifiedAdministrators()
		}
		m.expectNoticeAbout(to, a, "@"+a.Name+" has signed up",
			valueIf(hasMissed, "could not be added"))
	}
}

// announceJoin tells the members of a room that an account has joined it through an invite.
func (m *Model) announceJoin(d *expectedNotice) chat.Result {
	m.scheduler.notices = filter(m.scheduler.notices, func(other *expectedNotice) bool { return other != d })
	v := d.joinedRoom
	member := v.Member(d.recipient, Now)
	if member == nil {
		return chat.Result{}
	}
	by := member.addedBy
	wasInvited := by != nil && by != d.recipient && by.Exists()
	if wasInvited && v.Private && v.Active(Now) {
		m.postMembershipNotice(v, by, "added "+d.recipient.Name)
	} else {
		m.pushGuestCount(v, d.recipient)
	}
	return chat.Result{Conversation: v.ID}
}
