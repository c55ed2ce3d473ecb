package linearizability

import (
	"slices"
	"strings"
)

// The specification of a room's options, written from core/chat/rules/conversations.md.

// More kinds of OpRoom. Their result is Seq, the room's last message. For the first two that is a notice, if anything has changed.
const (
	RoomOwnersOnly = "owners-only"
	RoomAllWrite   = "all-write"
	RoomAutoJoin   = "auto-join"
	RoomNoAutoJoin = "no-auto-join"
)

func (x *roomStep) setOwnersOnly(on bool) {
	if x.room.ownersOnly != on {
		x.room.ownersOnly = on
		x.say()
	}
}

// needsOwner says that a member begins a message where only managers may.
func (x *roomStep) needsOwner() bool {
	return x.room.ownersOnly && x.isMember && x.st.verb == RoomSend && (x.st.root == 0 || x.st.both)
}

func (x *roomStep) setAutoJoin(on bool) string {
	if !x.admin || x.room.private || x.room.name == general && !on {
		return codeNotAllowed
	}
	x.room.autoJoin, x.seq = on && x.room.name != general, x.room.last.count()
	return ""
}

// joinAsNewcomer puts a new account into #general, and then into the rooms that newcomers join, by name.
func (sp *spec) joinAsNewcomer(s *state, acct int32) {
	var rooms []*room
	for _, r := range s.rooms {
		if r != nil && r.autoJoin && r.isLive(s) {
			rooms = append(rooms, r)
		}
	}
	slices.SortFunc(rooms, func(a, b *room) int { return strings.Compare(a.name, b.name) })
	sp.joinIfOpen(s, s.roomNamed(general), acct)
	for _, r := range rooms {
		sp.joinIfOpen(s, r, acct)
	}
}

// mayBeAutoJoined says that newcomers may have joined a room when the account of the feed was made.
func (w *follower) mayBeAutoJoined(id uint64) bool {
	signup := w.signupOf[w.uid]
	return slices.ContainsFunc(w.commands.autoJoins, func(on *operation) bool {
		undoes := func(off *operation) bool {
			return off.verb == RoomNoAutoJoin && off.ok() && off.ans.Room == id && w.precedes(on, off) && w.precedes(off, signup)
		}
		return on.verb == RoomAutoJoin && w.mayBeIn(on, id) &&
			(signup == nil || !w.precedes(signup, on) && !slices.ContainsFunc(w.commands.autoJoins, undoes))
	})
}
