package chat

import (
	"fmt"
	"slices"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// ConfigureRoom renames or reopens a room, or changes access to its history. The caller must manage the room, as an
// owner or as an administrator if it has no owner. The command requires feature level Teams and is idempotent.
type ConfigureRoom struct {
	Op   ConfigureOp
	Room Where
	Name string // for RenameRoom and FreeRoomName; includes the '#'
}

// ConfigureOp is the operation of a ConfigureRoom.
type ConfigureOp uint8

// The operations. All except FreeRoomName post a notice in the room.
const (
	RenameRoom    ConfigureOp = iota + 1 // the old name still resolves to the room
	FreeRoomName                         // releases one of the room's former names
	UnarchiveRoom                        // fails if another room has taken the name
	ShareHistory                         // members of a private room can read its whole history
	HideHistory                          // members can read only messages since they joined (the default)
)

// IsValid reports whether op is a valid operation.
func (op ConfigureOp) IsValid() bool { return RenameRoom <= op && op <= HideHistory }

func (c ConfigureRoom) info() Info {
	info := Info{Kind: 28, Name: "configureroom", Level: Teams, From: FromAccounts, Rate: Writing, In: c.Room,
		Quiet: c.Op == FreeRoomName}
	if !info.Quiet {
		info.Bytes = len(noticeShared) + len(c.Name) // approximate size of the notice, for the daily limit
	}
	if !c.Op.IsValid() {
		info.From = 0 // reject it before the log, because no replica could decode it
	}
	return info
}

func (c ConfigureRoom) fields(v *codec.Visitor) Command {
	v.Byte(&c.Op)
	c.Room.fields(v)
	v.Text(&c.Name)
	v.Require(c.Op.IsValid(), codec.ErrUnknownKind)
	return c
}

const (
	noticeUnarchived = "reopened the room"
	noticeShared     = "let all members read the room's history"
	noticeHidden     = "let members read the room only from their joining on"
)

func (c ConfigureRoom) apply(s *State, x execution) {
	r := s.rooms.find(c.Room)
	caller := x.caller()
	if x.out.Result.Code = s.rooms.refuseConfiguring(r, caller, c.Op); x.out.Result.Code != OK {
		return
	}
	name := r.name
	oldNames := len(r.oldNames)
	notice, refusal := s.rooms.configure(x.at, r, c)
	x.out.Result = refusal
	if refusal.Code != OK {
		return
	}
	x.out.Result = Result{Conversation: r.thread.id, Seq: r.thread.last}
	if notice != "" {
		s.postToRoom(x.at, r, caller, Message{Notice: true, Body: s.noticeText(notice)}, x.out)
	}
	if changed := notice != "" || len(r.oldNames) != oldNames; changed && !r.ownedBy(caller) {
		x.out.Name = name
	}
}

// audit returns the audit log text for a room change that the caller could make only as an administrator, and "" for
// any other change.
func (c ConfigureRoom) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case c.Op == FreeRoomName:
		return fmt.Sprintf("changed %s: freed its old name %s", out.Name, c.Name)
	}
	return fmt.Sprintf("changed %s: %s", out.Name, out.Message.Body)
}

func (rs *RoomSet) refuseConfiguring(r *room, caller *account, op ConfigureOp) Code {
	if r == nil || (r.archived && op != UnarchiveRoom) {
		return NoSuchRoom
	}
	manages := rs.isManager(caller, r)
	member := r.member(caller) != nil
	shares := op == ShareHistory || op == HideHistory
	switch {
	case !manages && !r.readableBy(caller):
		return NoSuchRoom
	case !manages && !member:
		return NotMember
	case !manages, caller.isGuest(), r.key == WarningRoom:
		return NotAllowed
	case shares && (!r.private || !member): // an administrator must not share a history that they cannot read
		return NotAllowed
	case op == UnarchiveRoom && r.private && len(r.members) == 0: // nobody could join it
		return NotAllowed
	}
	return OK
}

// configure applies a ConfigureRoom command and returns the notice to post in the room, if any.
func (rs *RoomSet) configure(at Stamp, r *room, c ConfigureRoom) (notice string, refusal Result) {
	switch shared := c.Op == ShareHistory; {
	case c.Op == RenameRoom:
		return rs.rename(at, r, c.Name)
	case c.Op == FreeRoomName:
		rs.freeOldName(r, chars.Fold(c.Name))
	case c.Op == UnarchiveRoom:
		return rs.unarchive(r)
	case shared != r.sharesHistory:
		r.sharesHistory = shared
		rs.s.touchRow(sharedHistoryTable, rowKey{uint64(r.thread.id)})
		return [...]string{noticeHidden, noticeShared}[bit(shared)], Result{}
	}
	return "", Result{}
}

func (rs *RoomSet) unarchive(r *room) (notice string, refusal Result) {
	s := rs.s
	switch {
	case !r.archived:
		return "", Result{}
	case rs.find(Where{Name: r.name}) != nil:
		return "", Result{Code: NameTaken}
	case s.isAtLimit(limitRooms, rs.tallies[r.creator].activeRooms):
		return "", s.limitError(limitRooms, TooManyRooms)
	case s.isAtLimit(limitClusterRooms, len(rs.unarchived)):
		return "", s.limitError(limitClusterRooms, TooManyRooms)
	}
	r.archived = false
	rs.addActive(r)
	rs.addToTally(r.creator, tally{activeRooms: 1})
	rs.touch(r)
	return noticeUnarchived, Result{}
}

// sharedHistoryTable has a row for each private room that shares its history with all members.
var sharedHistoryTable = &row.Table{Name: "shared_history", Key: 1, Hot: true, Later: true,
	Columns: numberColumns("room")}

var sharedHistoryState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: sharedHistoryTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.rooms.loadSharedHistory(v) }, level: Teams,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return numberRow(sharedHistoryTable, key[0]), s.rooms.byID(ConversationID(key[0])).sharesHistory
	},
	rows: func(s *State, each func(row.Row)) {
		for _, r := range s.rooms.all {
			if r.sharesHistory {
				each(numberRow(sharedHistoryTable, uint64(r.thread.id)))
			}
		}
	},
	restore: restoresRooms,
}

func (rs *RoomSet) loadSharedHistory(v []row.Value) error {
	id := ConversationID(keyOfValues(v)[0])
	r := rs.byID(id)
	if r == nil || !r.private {
		return fmt.Errorf("no private room %d", id)
	}
	r.sharesHistory = true
	return nil
}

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

func (o RoomOption) isValid() bool { return o == OwnersOnly || o == AutoJoin }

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
	caller := s.byUID(x.callerUID())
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

// admitPromotedGuest adds a guest who has become a member to the rooms that a new member joins. Unlike a new account, it
// may have devices, so each join gets an event.
func (rs *RoomSet) admitPromotedGuest(x execution, a *account) {
	if rs.s.level < levelPromotedGuests || a.program {
		return
	}
	for _, m := range rs.joinDefaultRooms(a) {
		rs.s.emitJoined(x.at, m, x.out)
	}
}

// joinDefaultRooms adds an account to #general, and then to the rooms with AutoJoin, in name order. It returns the new
// memberships.
func (rs *RoomSet) joinDefaultRooms(a *account) []*membership {
	before := slices.Clone(a.rooms)
	isOld := func(m *membership) bool { return slices.Contains(before, m) }
	rs.joinGeneral(a)
	for _, r := range rs.unarchived {
		if r.options[AutoJoin] {
			rs.joinIfAllowed(r, a)
			// Record a self-join. Otherwise the account would count as invited by the room's creator.
			if m := r.member(a); m != nil && (rs.s.level < levelPromotedGuests || !isOld(m)) {
				m.addedBy = a.uid
				rs.touchAddedBy(m)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(a.rooms), isOld)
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
	takesOptions := r != nil && !r.importing && !r.isGroupDM()
	isOption := uint64(o) == key[1] && o.isValid()
	if !takesOptions || !isOption || (o == AutoJoin && r.private) {
		return fmt.Errorf("room %d cannot have the option %d", key[0], key[1])
	}
	r.options[o] = true
	return nil
}
