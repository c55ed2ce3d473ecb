package chat

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// This file validates and changes room names. Non-ASCII characters are compared byte by byte. Normalising them needs
// the Unicode tables, so the server's shell does that before a name enters the log (realnet/wire/room_names.go).

const (
	// MaxRoomName is the maximum number of characters after the '#' of a room name, from feature level Teams on.
	MaxRoomName = 80
	// MaxOldNames is the maximum number of former names that resolve to one room.
	MaxOldNames = 20
)

// TooManyNames means that the room cannot be renamed because it already has 20 former names.
// Rejected: release a name with `parley room free OLD`.
const TooManyNames Code = "E_TOO_MANY_NAMES"

// validRoomName reports whether name is a valid room name. From feature level Teams on, it may be longer than an
// account name and contain any visible non-ASCII character.
func validRoomName(name string, level uint8) bool {
	if !IsRoom(name) || level < levelLongRoomNames {
		return IsRoom(name) && validName(name[1:])
	}
	name = name[1:]
	foreign := func(r rune) bool {
		return !chars.IsVisible(r) || (r < utf8.RuneSelf && !chars.IsAlphanumeric(byte(r)) && !chars.OneOf(byte(r), "._-"))
	}
	beginsWell := name != "" && !chars.OneOf(name[0], "._-")
	return beginsWell && utf8.RuneCountInString(name) <= MaxRoomName &&
		!strings.ContainsFunc(name, foreign) && !reservedName(name)
}

// oldName is a former name that still resolves to a room, so that scripts and links keep working.
type oldName struct {
	room           *room
	renamedAtIndex uint64 // log index of the rename
	name, key      string
}

func compareOldName(n *oldName, key string) int { return strings.Compare(n.key, key) }

func (rs *RoomSet) rename(at Stamp, r *room, name string) (notice string, refusal Result) {
	key := chars.Fold(name)
	bearer := rs.find(Where{Name: name})
	switch {
	case name == r.name:
		return "", Result{}
	case !validRoomName(name, at.Level):
		return "", Result{Code: BadName}
	case r.key == General || key == General: // new accounts join whichever room is called #general
		return "", Result{Code: NotAllowed}
	case bearer != nil && bearer != r:
		return "", Result{Code: NameTaken}
	case bearer == nil && len(r.oldNames) >= rs.s.sizes.OldNames:
		return "", Result{Code: TooManyNames, Label: fmt.Sprintf("old-names=%d", rs.s.sizes.OldNames)}
	}
	notice = renamedNotice + r.name + " to " + name
	rs.freeOldName(r, key)
	if key != r.key {
		rs.touchOldName(rs.addOldName(r, at.Index, r.name))
	}
	rs.unarchived = without(rs.unarchived, r.key, compareRoomKey)
	r.name = strings.Clone(name)
	r.key = chars.Fold(r.name)
	rs.addActive(r)
	rs.touch(r)
	return notice, Result{}
}

const renamedNotice = "renamed the room from "

// RenamedFrom returns the room's previous name if m is a rename notice, and otherwise "".
func (m *Message) RenamedFrom() string {
	names, renamed := strings.CutPrefix(m.Body, renamedNotice)
	if !m.Notice || !renamed {
		return ""
	}
	old, _, _ := strings.Cut(names, " ")
	return old
}

func (rs *RoomSet) addOldName(r *room, since uint64, name string) *oldName {
	n := &oldName{r, since, name, chars.Fold(name)}
	r.oldNames = append(r.oldNames, n)
	rs.oldNames = insert(rs.oldNames, n, n.key, compareOldName)
	return n
}

// freeOldName releases a room's former name, if it has one with this key.
func (rs *RoomSet) freeOldName(r *room, key string) {
	if i := slices.IndexFunc(r.oldNames, func(n *oldName) bool { return n.key == key }); i >= 0 {
		rs.touchOldName(r.oldNames[i])
		r.oldNames = slices.Delete(r.oldNames, i, i+1)
		rs.oldNames = without(rs.oldNames, key, compareOldName)
	}
}

// OldNames returns the former names that resolve to a room, oldest first.
func (rs *RoomSet) OldNames(id ConversationID) (names []string) {
	if r := rs.byID(id); r != nil {
		for _, n := range r.oldNames {
			names = append(names, n.name)
		}
	}
	return names
}

var oldNameTable = &row.Table{
	Name: "old_room_name", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(storedOldName)),
}

// storedOldName is a row of oldNameTable.
type storedOldName struct {
	room           ConversationID
	renamedAtIndex uint64
	name           string
}

func (v *storedOldName) columns(c *columnVisitor) {
	c.number("room", &v.room)
	c.number("since", &v.renamedAtIndex)
	c.text("name", &v.name)
}

var oldNameState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: oldNameTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.rooms.loadOldName(v) }, level: Teams,
	rows: func(s *State, each func(row.Row)) {
		for _, r := range s.rooms.all {
			for _, n := range r.oldNames {
				each(n.row())
			}
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		for _, n := range s.rooms.byID(ConversationID(key[0])).oldNames {
			if n.renamedAtIndex == key[1] {
				return n.row(), true
			}
		}
		return row.Row{}, false
	},
	restore: restoresAsInBackup,
}

func (rs *RoomSet) touchOldName(n *oldName) {
	rs.s.touchRow(oldNameTable, rowKey{uint64(n.room.thread.id), n.renamedAtIndex})
}

func (n *oldName) row() row.Row {
	return rowOf(oldNameTable, &storedOldName{n.room.thread.id, n.renamedAtIndex, n.name})
}

func (rs *RoomSet) loadOldName(v []row.Value) error {
	var stored storedOldName
	readRow(v, &stored)
	r := rs.byID(stored.room)
	name := stored.name
	if r == nil || r.archived || !validRoomName(name, levelLongRoomNames) || rs.find(Where{Name: name}) != nil {
		return fmt.Errorf("no active room %d, or its old name %q is bad or taken", stored.room, name)
	}
	rs.addOldName(r, stored.renamedAtIndex, name)
	return nil
}
