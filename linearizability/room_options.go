package linearizability

import (
	"slices"
	"strings"
)

// This file models the room options owners-only and auto-join, as specified in docs/internals/rules/conversations.md.

// Kinds of OpRoom that set room options. The response has the Seq of the room's last message. For the first two kinds,
// that message is a notice if anything changed. An Operator sends the last two as kinds of OpAdmin, with Room.
const (
	RoomOwnersOnly = "owners-only"
	RoomAllWrite   = "all-write"
	RoomAutoJoin   = "auto-join"
	RoomNoAutoJoin = "no-auto-join"
)

func (x *roomStep) setOwnersOnly(on bool) {
	if x.room.ownersOnly != on {
		x.room.ownersOnly = on
		x.postMessage()
	}
}

// needsOwner reports whether a member is posting a top-level message in an owners-only room. A reply that is also shown
// in the room counts as top-level.
func (x *roomStep) needsOwner() bool {
	showsInRoom := x.st.root == 0 || x.st.both
	return x.room.ownersOnly && x.isMember && x.st.verb == RoomSend && showsInRoom
}

func (x *roomStep) setAutoJoin(on bool) string {
	if !x.admin || x.room.private || (x.room.name == general && !on) {
		return codeNotAllowed
	}
	x.room.autoJoin = on && x.room.name != general
	x.seq = x.room.last.count()
	return ""
}

// setAutoJoinAsOperator applies an operator's command that sets a room's auto-join option.
func (sp *spec) setAutoJoinAsOperator(s *state, st *step) outcome {
	r, found := sp.byID(s, st)
	if !found || r.isDirect() || !r.isActive(s) {
		return outcome{code: codeNoSuchRoom}
	}
	x := roomStep{room: r, admin: true}
	if code := x.setAutoJoin(st.isKind(RoomAutoJoin)); code != "" {
		return outcome{code: code}
	}
	x.room.id = st.roomID
	s.setRoom(x.room)
	return outcome{}
}

// joinAsNewcomer adds a new account to #general and then to the auto-join rooms, in order of name.
func (sp *spec) joinAsNewcomer(s *state, acct int32) {
	var rooms []*room
	for _, r := range s.rooms {
		if r != nil && r.autoJoin && r.isActive(s) {
			rooms = append(rooms, r)
		}
	}
	slices.SortFunc(rooms, func(a, b *room) int { return strings.Compare(a.name, b.name) })
	sp.joinIfOpen(s, s.roomNamed(general), acct)
	for _, r := range rooms {
		sp.joinIfOpen(s, r, acct)
	}
}

// mayBeAutoJoined reports whether the room may have had auto-join enabled when the feed's account was created.
func (w *follower) mayBeAutoJoined(id uint64) bool {
	signup := w.signupOf[w.uid]
	return slices.ContainsFunc(w.commands.autoJoins, func(on *operation) bool {
		undoes := func(off *operation) bool {
			turnsOff := (off.is(RoomNoAutoJoin) || off.isKind(RoomNoAutoJoin)) && off.ok()
			return turnsOff && w.mayTargetRoom(off, id) && w.precedes(on, off) && w.precedes(off, signup)
		}
		mayTurnOn := (on.is(RoomAutoJoin) || on.isKind(RoomAutoJoin)) && w.mayTargetRoom(on, id)
		return mayTurnOn &&
			(signup == nil || (!w.precedes(signup, on) && !slices.ContainsFunc(w.commands.autoJoins, undoes)))
	})
}
