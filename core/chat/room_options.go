package chat

import (
	"fmt"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// SetRoomOption turns a room option on or off. It is idempotent.
type SetRoomOption struct {
	Room   Where
	Option RoomOption
	On     bool
}

// RoomOption is an on/off setting of a room.
type RoomOption uint8

// The room options.
const (
	// OwnersOnly allows top-level messages only from the room's managers and webhooks. Other members can reply in
	// threads. The room's managers set it, which posts a notice.
	OwnersOnly RoomOption = iota + 1
	// AutoJoin adds new accounts to a public room, like #general. Only administrators and operators may set it, because
	// otherwise anyone could reach all new users. It posts no notice.
	AutoJoin
)

// OwnersOnlyLabel is the Result.Label of a Send that OwnersOnly rejects. The code is NotAllowed, which older clients
// can display.
const OwnersOnlyLabel = "owners-only"

const (
	noticeOwnersOnly = "let only owners begin messages"
	noticeAllWrite   = "let all members begin messages"
)

func (o RoomOption) known() bool { return o == OwnersOnly || o == AutoJoin }

func (c SetRoomOption) info() Info {
	info := Info{Kind: 176, Name: "setroomoption", Level: Upkeep, From: FromAccounts | FromOperators, Rate: Writing,
		In: c.Room, Quiet: true}
	if c.Option == OwnersOnly { // its notice counts against the daily limit
		info.Bytes = len(noticeOwnersOnly)
		info.Quiet = false
	}
	return info
}

func (c SetRoomOption) fields(v *codec.Visitor) Command {
	c.Room.fields(v)
	v.Byte(&c.Option)
	v.Flag(&c.On)
	return c
}

func (c SetRoomOption) apply(s *State, x execution) {
	r := s.rooms.find(c.Room)
	caller := s.byUID(x.by())
	if x.out.Result.Code = c.refuse(s, r, caller); x.out.Result.Code != OK {
		return
	}
	x.out.Result = Result{Conversation: r.thread.id, Seq: r.thread.last}
	if r.options[c.Option] == c.On || (c.Option == AutoJoin && r.key == General) {
		return
	}
	s.rooms.putOption(r, c.Option, c.On)
	if c.Option == OwnersOnly {
		notice := [...]string{noticeAllWrite, noticeOwnersOnly}[bit(c.On)]
		s.postToRoom(x.at, r, caller, Message{Notice: true, Body: s.noticeText(notice)}, x.out)
	}
	if c.Option == AutoJoin || !r.ownedBy(caller) {
		x.out.Name = r.name
	}
}

// refuse checks the command. caller is nil for an operator.
func (c SetRoomOption) refuse(s *State, r *room, caller *account) Code {
	switch {
	case c.Option == OwnersOnly && caller != nil:
		return s.rooms.refuseConfiguring(r, caller, RenameRoom) // requires the same permissions as a rename
	case r == nil || r.archived || (caller != nil && !r.readableBy(caller)):
		return NoSuchRoom
	case c.Option != AutoJoin, caller != nil && !caller.admin, r.private, r.key == General && !c.On:
		return NotAllowed
	}
	return OK
}

// audit returns the audit log text for a change that only an administrator or operator could make, and "" for any other
// change.
func (c SetRoomOption) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case c.Option == OwnersOnly:
		return fmt.Sprintf("changed %s: %s", out.Name, out.Message.Body)
	case c.On:
		return fmt.Sprintf("changed %s: newcomers join it", out.Name)
	}
	return fmt.Sprintf("changed %s: newcomers no longer join it", out.Name)
}

func (rs *RoomSet) putOption(r *room, o RoomOption, on bool) {
	r.options[o] = on
	rs.s.touchRow(roomOptionTable, rowKey{uint64(r.thread.id), uint64(o)})
}

// mayOnlyReply reports whether the room's OwnersOnly option restricts an account to thread replies.
func (rs *RoomSet) mayOnlyReply(a *account, r *room) bool {
	return r.options[OwnersOnly] && !rs.isManager(a, r)
}

// joinAsNewcomer adds a new account to #general, and then to the rooms with AutoJoin, in name order.
func (rs *RoomSet) joinAsNewcomer(a *account) {
	rs.joinGeneral(a)
	for _, r := range rs.live {
		if r.options[AutoJoin] {
			rs.joinIfOpen(r, a)
			// Record a self-join. Otherwise the account would count as invited by the room's creator.
			if m := r.member(a); m != nil {
				m.by = a.uid
				rs.touchMembershipMaker(m)
			}
		}
	}
}

// roomOptionTable has a row for each option that is on.
var roomOptionTable = &row.Table{Name: "room_option", Key: 2, Hot: true, Later: true,
	Columns: numberColumns("room", "kind")}

var roomOptionState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: roomOptionTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.rooms.loadOption(v) }, level: Upkeep,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return numberRow(roomOptionTable, key[:]...), s.rooms.byID(ConversationID(key[0])).options[key[1]]
	},
	rows: func(s *State, each func(row.Row)) {
		for _, r := range s.rooms.all {
			for o, on := range r.options {
				if on {
					each(numberRow(roomOptionTable, uint64(r.thread.id), uint64(o)))
				}
			}
		}
	},
	restore: restoresRooms,
}

func (rs *RoomSet) loadOption(v []row.Value) error {
	key := keyOfValues(v)
	r := rs.byID(ConversationID(key[0]))
	o := RoomOption(key[1])
	takesOptions := r != nil && !r.importing && !r.isGroup()
	isOption := uint64(o) == key[1] && o.known()
	if !takesOptions || !isOption || (o == AutoJoin && r.private) {
		return fmt.Errorf("room %d cannot have the option %d", key[0], key[1])
	}
	r.options[o] = true
	return nil
}
