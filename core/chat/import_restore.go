package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A deleted room is restored as an import: its messages are copied from a backup into a hidden room with a new ID.
// FinishRestore then makes the copy replace the old room for members, bots and later exports.

// FinishRestore is like FinishImport, for the copy of a deleted room. A private room cannot be restored as a public
// one, and no member may be suspended.
type FinishRestore struct {
	Finish FinishImport
	Former ConversationID // the deleted room
	Backup uint64         // the backup's log index

	// First contains the first sequence number that each of Finish.Members may read. If it is empty, a private room
	// shares its history with all members.
	First []uint64
	// Origin describes the import that the deleted room came from. If it has a Source, newer exports can update the
	// restored room, unless that conversation has since been imported into another room.
	Origin ImportOrigin
	// OwnersOnly allows only owners to post, from the moment that the room becomes visible. It requires feature level
	// 14.
	OwnersOnly bool
}

// ImportOrigin identifies the messages of a room that came from an export, as opposed to being written in Parley.
type ImportOrigin struct {
	// Source and Mark are the export's IDs of the conversation and of the last message in the initial import.
	Source, Mark string
	Messages     uint64   // number of imported messages at the start of the room
	Late         []uint64 // first and last sequence number of each range that a newer export appended
	// Newest is the latest date of the messages that import updates have added.
	Newest int64
}

// RestoredRoom links a restored room to the deleted room that it is a copy of. It remains after the copy is deleted.
type RestoredRoom struct {
	ID, Former ConversationID // invariant: Former < ID
	Backup     uint64
}

func (c FinishRestore) info() Info {
	info := Info{Kind: 194, Name: "finishrestore", Level: Level9, From: FromOperators, Rate: Unlimited}
	if c.OwnersOnly {
		info.Level = Level14
	}
	return info
}

func (c FinishRestore) fields(v *codec.Visitor) Command {
	c.Finish = c.Finish.fields(v).(FinishImport)
	v.Number(&c.Former)
	v.Number(&c.Backup)
	v.NumberList(&c.First)
	v.Text(&c.Origin.Source, &c.Origin.Mark)
	v.Number(&c.Origin.Messages)
	v.NumberList(&c.Origin.Late)
	v.Signed(&c.Origin.Newest)
	v.OptionalBits(&c.OwnersOnly)
	return c
}

func (c FinishRestore) apply(s *State, x execution) {
	id := c.Finish.Conversation
	r := s.rooms.byID(id)
	if r == nil || !r.importing { // the room is unknown or already finished
		c.Finish.apply(s, x)
		return
	}
	if code := c.refuseIfInvalid(s, r); code != OK {
		x.out.Result = Result{Code: code, Conversation: id}
		return
	}
	c.Finish.apply(s, x)
	if x.out.Result.Code != OK {
		return
	}
	s.imports.restoredRooms = insert(s.imports.restoredRooms, &RestoredRoom{id, c.Former, c.Backup}, id, compareRestoredRoom)
	s.touchRow(restoredRoomTable, rowKey{uint64(id)})
	if len(c.First) > 0 {
		s.imports.restrictHistory(r, c.Finish.Members, c.First)
	}
	if c.OwnersOnly {
		s.rooms.putOption(r, OwnersOnly, true)
	}
	if c.Origin.Source != "" && s.imports.conversationBySource[c.Origin.Source] == nil {
		s.imports.adoptOrigin(s.imports.find(id), c.Origin)
	}
}

func (c FinishRestore) refuseIfInvalid(s *State, r *room) Code {
	former := s.rooms.byID(c.Former)
	firstFits := r.canLimitHistory(c.Finish.Members, c.First)
	switch {
	case former == nil || !former.isDeleted() || c.Former >= r.thread.id:
		return NoSuchRoom
	case c.Finish.Name == "", len(c.First) > 0 && !firstFits, !c.Origin.isValidFor(r.thread.last):
		return BadImport
	case former.private && !r.private:
		return NotAllowed
	case !s.canBeMembers(c.Finish.Members...):
		return NoSuchUser
	case slices.ContainsFunc(s.liveAccounts(c.Finish.Members), func(a *account) bool { return a.suspended }):
		return Suspended
	}
	return OK
}

func (o ImportOrigin) isValidFor(last uint64) bool {
	badSource := o.Source != "" && !validSourceID(o.Source)
	badMark := o.Mark != "" && !validSourceID(o.Mark)
	if badSource || badMark || len(o.Late)%2 != 0 {
		return false
	}
	before := o.Messages
	for late := range slices.Chunk(o.Late, 2) {
		if late[0] <= before || late[1] < late[0] {
			return false
		}
		before = late[1]
	}
	return before <= last
}

func (im *Imports) adoptOrigin(c *imported, o ImportOrigin) {
	delete(im.conversationBySource, c.sourceID)
	c.sourceID = strings.Clone(o.Source)
	c.lastSourceMessageID = strings.Clone(o.Mark)
	c.messages = o.Messages
	c.newestDate = o.Newest
	for late := range slices.Chunk(o.Late, 2) {
		c.appendedRanges = append(c.appendedRanges, threadOnlyRun{late[0], late[1]})
	}
	im.conversationBySource[c.sourceID] = c
	im.touch(c.id)
	im.s.touchRow(importUpdatesTable, rowKey{uint64(c.id)})
}

// Origin describes which of a room's messages came from an export. The sequence numbers are those of a copy that omits
// the room's oldest messages, whose count is skipped. It returns the zero value if the room was not imported.
func (im *Imports) Origin(id ConversationID, skipped uint64) ImportOrigin {
	c := im.find(id)
	if c == nil {
		return ImportOrigin{}
	}
	o := ImportOrigin{Source: c.sourceID, Mark: c.lastSourceMessageID, Messages: max(c.messages, skipped) - skipped, Newest: c.newestDate}
	for _, late := range c.appendedRanges {
		if late.last > skipped {
			o.Late = append(o.Late, max(late.first, skipped+1)-skipped, late.last-skipped)
		}
	}
	return o
}

// ImportedCountThrough returns the number of imported messages in a conversation up to sequence number seq.
func (im *Imports) ImportedCountThrough(id ConversationID, seq uint64) uint64 {
	return cmp.Or(im.find(id), &imported{}).countImportedThrough(seq)
}

// RoomAccess describes who may read a room and post in it. After a room is deleted, only First is lost.
type RoomAccess struct {
	Private, Shared, OwnersOnly bool
	// First maps each member to the first message that the member may read, unless the history is shared. It is never
	// iterated, so map order cannot affect determinism.
	First map[UID]uint64
}

// RoomAccess returns the access rules of a room, or the zero value if it never existed.
func (im *Imports) RoomAccess(id ConversationID) RoomAccess {
	r := im.s.rooms.byID(id)
	if r == nil {
		return RoomAccess{}
	}
	access := RoomAccess{r.private, r.sharesHistory, r.options[OwnersOnly], map[UID]uint64{}}
	for _, m := range r.members {
		access.First[m.account.uid] = m.firstUnread() - m.restoredHistory
	}
	return access
}

// HookNames lists the webhooks of a room, which a restored copy doesn't get. It does not check permissions.
func (im *Imports) HookNames(id ConversationID) (names []string) {
	for p := range im.s.bots.each {
		if p.isHook() && p.room == id {
			names = append(names, p.account.name)
		}
	}
	return names
}

func compareRestoredRoom(r *RestoredRoom, id ConversationID) int { return cmp.Compare(r.ID, id) }

// RestoredCopies lists the restored rooms that replace a deleted room, oldest first. It includes every copy that descends
// from the same original room. It does not check permissions.
func (im *Imports) RestoredCopies(id ConversationID) (list []RestoredRoom) {
	if r := im.s.rooms.byID(id); r == nil || !r.isDeleted() {
		return nil
	}
	original := im.originalOf(id)
	for _, r := range im.restoredRooms {
		if !im.s.rooms.byID(r.ID).isDeleted() && im.originalOf(r.ID) == original {
			list = append(list, *r)
		}
	}
	return list
}

func (im *Imports) originalOf(id ConversationID) ConversationID {
	for {
		r := lookup(im.restoredRooms, id, compareRestoredRoom)
		if r == nil {
			return id
		}
		id = r.Former
	}
}

var restoredRoomTable = &row.Table{
	Name: "restored_room", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(RestoredRoom)),
}

func (r *RestoredRoom) columns(c *columnVisitor) {
	c.number("room", &r.ID)
	c.number("former", &r.Former)
	c.number("backup", &r.Backup)
}

var restoredRoomState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: restoredRoomTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.imports.loadRestoredRoom(v) }, level: Level9,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return lookup(s.imports.restoredRooms, ConversationID(key[0]), compareRestoredRoom).row(), true
	},
	rows: func(s *State, each func(row.Row)) {
		for _, r := range s.imports.restoredRooms {
			each(r.row())
		}
	},
	restore: restoresAsInBackup,
}

func (r *RestoredRoom) row() row.Row { return rowOf(restoredRoomTable, r) }

func (im *Imports) loadRestoredRoom(v []row.Value) error {
	r := new(RestoredRoom)
	readRow(v, r)
	if room := im.s.rooms.byID(r.ID); room == nil || room.importing || r.Former >= r.ID {
		return fmt.Errorf("no room %d that can be a copy of room %d", r.ID, r.Former)
	}
	im.restoredRooms = append(im.restoredRooms, r)
	return nil
}

// restoredMemberTable stores, for a member of a private room, how many messages from before joining the member may read
// (membership.restoredHistory). Below feature level 13, only restored rooms have such members. The row repeats
// membership.joinedAtSeq, so that recovery from a corrupt store cannot apply it to a later membership.
var restoredMemberTable = &row.Table{
	Name: "restored_member", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(restoredMember)),
}

// restoredMember is a row of restoredMemberTable.
type restoredMember struct {
	memberKey
	joinedSeq, readableBeforeJoin uint64
}

func (v *restoredMember) columns(c *columnVisitor) {
	v.memberKey.columns(c)
	c.number("joined", &v.joinedSeq)
	c.number("earlier", &v.readableBeforeJoin)
}

var restoredMemberState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: restoredMemberTable, check: checkedElsewhere,
	forget:  outlivesAccounts, // the rows are deleted with their memberships
	loadRow: func(s *State, v []row.Value) error { return s.imports.loadRestoredMember(v) }, level: Level9,
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.rooms.membership(key).restoredRow() },
	rows: func(s *State, each func(row.Row)) {
		for room := range s.rooms.each {
			for _, m := range room.members {
				if r, has := m.restoredRow(); has {
					each(r)
				}
			}
		}
	},
	restore: restoresMembers,
}

func (m *membership) restoredRow() (row.Row, bool) {
	if m == nil || m.restoredHistory == 0 {
		return row.Row{}, false
	}
	return rowOf(restoredMemberTable, &restoredMember{m.memberKey(), m.joinedAtSeq, m.restoredHistory}), true
}

func (im *Imports) loadRestoredMember(v []row.Value) error {
	var stored restoredMember
	readRow(v, &stored)
	m := im.s.rooms.membership(stored.key())
	earlier := stored.readableBeforeJoin
	isRestored := lookup(im.restoredRooms, stored.room, compareRestoredRoom) != nil
	mayHaveRow := m != nil && m.room.private && (isRestored || im.s.level >= levelLimitedHistory)
	if !mayHaveRow || m.joinedAtSeq != stored.joinedSeq || earlier > m.joinedAtSeq {
		return fmt.Errorf("account %d cannot read %d earlier messages of room %d", stored.account, earlier, stored.room)
	}
	m.restoredHistory = earlier
	return nil
}
