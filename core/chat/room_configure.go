package chat

import (
	"fmt"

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
	case s.isAtLimit(limitRooms, rs.tallies[r.creator].active):
		return "", s.limitError(limitRooms, TooManyRooms)
	case s.isAtLimit(limitClusterRooms, len(rs.live)):
		return "", s.limitError(limitClusterRooms, TooManyRooms)
	}
	r.archived = false
	rs.live = insert(rs.live, r, r.key, compareRoomKey)
	rs.addToTally(r.creator, tally{active: 1})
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
