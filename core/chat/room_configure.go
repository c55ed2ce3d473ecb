package chat

import (
	"fmt"

	"parley/core/row"
)

// ConfigureRoom is a change that a room's owner makes from level Teams on. If that is so already, nothing happens.
type ConfigureRoom struct {
	Op   ConfigureOp
	Room Where
	Name string // RenameRoom, FreeRoomName: with '#'
}

// ConfigureOp is what a ConfigureRoom does.
type ConfigureOp uint8

// All but FreeRoomName leave a notice in the room.
const (
	RenameRoom    ConfigureOp = iota + 1 // the old name still leads to the room
	FreeRoomName                         // one of its old names leads there no longer
	UnarchiveRoom                        // if no other room has taken its name
	ShareHistory                         // the members of a private room read all of it, whenever they joined
	HideHistory                          // they read it from their joins on, which is the default
)

// Known says whether op is one of these.
func (op ConfigureOp) Known() bool { return RenameRoom <= op && op <= HideHistory }

func (c ConfigureRoom) info() Info {
	info := Info{Kind: 28, Name: "configureroom", Level: Teams, From: FromAccounts, Rate: Writing, In: c.Room,
		Quiet: c.Op == FreeRoomName}
	if !info.Quiet {
		info.Bytes = len(noticeShared) + len(c.Name) // about its notice, which counts against the daily limit
	}
	if !c.Op.Known() {
		info.From = 0 // no replica could read it from the log
	}
	return info
}

func (c ConfigureRoom) appendTo(b []byte) []byte {
	return appendText(appendWhere(append(b, byte(c.Op)), c.Room), c.Name)
}

func (ConfigureRoom) decode(r *reader) Command {
	c := ConfigureRoom{Op: ConfigureOp(r.byte()), Room: r.where(), Name: r.text()}
	if !c.Op.Known() {
		r.fail(errKind)
	}
	return c
}

const (
	noticeUnarchived = "reopened the room"
	noticeShared     = "let all members read the room's history"
	noticeHidden     = "let members read the room only from their joining on"
)

func (c ConfigureRoom) apply(s *State, x execution) {
	r := s.room(c.Room)
	caller := x.caller()
	if x.out.Result.Code = s.refuseConfiguring(r, caller, c.Op); x.out.Result.Code != OK {
		return
	}
	name := r.name
	oldNames := len(r.oldNames)
	notice, refusal := s.configure(x.at, r, c)
	x.out.Result = refusal
	if refusal.Code != OK {
		return
	}
	x.out.Result = Result{Conversation: r.thread.id, Seq: r.thread.last}
	if notice != "" {
		s.post(x.at, r, caller, Message{Notice: true, Body: notice}, x.out)
	}
	if changed := notice != "" || len(r.oldNames) != oldNames; changed && !r.ownedBy(caller) {
		x.out.Name = name
	}
}

// audit tells of a change that only the caller's role as an administrator has allowed.
func (c ConfigureRoom) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case c.Op == FreeRoomName:
		return fmt.Sprintf("changed %s: freed its old name %s", out.Name, c.Name)
	}
	return fmt.Sprintf("changed %s: %s", out.Name, out.Message.Body)
}

func (s *State) refuseConfiguring(r *room, caller *account, op ConfigureOp) Code {
	if r == nil || (r.archived && op != UnarchiveRoom) {
		return NoSuchRoom
	}
	manages := s.manages(caller, r)
	member := r.member(caller) != nil
	shares := op == ShareHistory || op == HideHistory
	switch {
	case !manages && !r.readableBy(caller):
		return NoSuchRoom
	case !manages && !member:
		return NotMember
	case !manages, caller.isGuest(), r.key == WarningRoom:
		return NotAllowed
	case shares && (!r.private || !member): // an administrator must not open what it cannot read
		return NotAllowed
	case op == UnarchiveRoom && r.private && len(r.members) == 0: // nobody could get in
		return NotAllowed
	}
	return OK
}

// configure makes the change, and gives the notice that tells of it.
func (s *State) configure(at Stamp, r *room, c ConfigureRoom) (notice string, refusal Result) {
	switch shared := c.Op == ShareHistory; {
	case c.Op == RenameRoom:
		return s.rename(at, r, c.Name)
	case c.Op == FreeRoomName:
		s.freeOldName(r, fold(c.Name))
	case c.Op == UnarchiveRoom:
		return s.unarchive(r)
	case shared != r.shared:
		r.shared = shared
		s.touchRow(sharedHistoryTable, rowKey{uint64(r.thread.id)})
		return [...]string{noticeHidden, noticeShared}[bit(shared)], Result{}
	}
	return "", Result{}
}

func (s *State) unarchive(r *room) (notice string, refusal Result) {
	switch {
	case !r.archived:
		return "", Result{}
	case s.room(Where{Name: r.name}) != nil:
		return "", Result{Code: NameTaken}
	case s.reached(limitRooms, s.rooms.tallies[r.creator].active):
		return "", s.refusedBy(limitRooms, TooManyRooms)
	case s.reached(limitClusterRooms, len(s.rooms.live)):
		return "", s.refusedBy(limitClusterRooms, TooManyRooms)
	}
	r.archived = false
	s.rooms.live = insert(s.rooms.live, r, r.key, compareRoomKey)
	s.addToTally(r.creator, tally{active: 1})
	s.touchRoom(r)
	return noticeUnarchived, Result{}
}

// sharedHistoryTable has a row for each private room whose members read all of it.
var sharedHistoryTable = &row.Table{Name: "shared_history", Key: 1, Hot: true, Later: true,
	Columns: numberColumns("room")}

var sharedHistoryState = &table{
	Table: sharedHistoryTable, forget: outlivesAccounts, check: checkedElsewhere, // when they are loaded
	loadRow: (*State).loadShared, salvage: salvagedAtTeams((*State).loadShared),
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return numberRow(sharedHistoryTable, key[0]), s.roomByID(ConversationID(key[0])).shared
	},
	rows: func(s *State, each func(row.Row)) {
		for _, r := range s.rooms.all {
			if r.shared {
				each(numberRow(sharedHistoryTable, uint64(r.thread.id)))
			}
		}
	},
}

func (s *State) loadShared(v []row.Value) error {
	r := s.roomByID(ConversationID(v[0].Int))
	if r == nil || !r.private {
		return fmt.Errorf("no private room %d", v[0].Int)
	}
	r.shared = true
	return nil
}
