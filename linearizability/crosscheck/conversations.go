package crosscheck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	lin "parley/linearizability"
)

// conversations converts calls into operations and determines the conversation of each. A call can identify a DM in
// three ways: by its two uids, by the other participant's name, or by an ID, as for a room.
type conversations struct {
	*accounts
	byID            map[uint64]object
	publicRooms     map[uint64]bool      // rooms whose members can read the whole history
	importPairs     map[uint64][]uint64  // the two uids of an imported DM, by ID
	imported        map[uint64][]message // the messages imported so far, by ID
	finishedImports map[uint64]bool      // IDs of finished imports, whose later commands are retries
	pageSize        uint64               // the smallest size to which a server may truncate a page

	roomsByName    map[string][]uint64 // IDs of the rooms that each name has resolved to
	scheduledItems []*scheduledItem
	// recordsDeliveries is true if the history has a call for every delivery of a scheduled message or reminder.
	recordsDeliveries bool
	renamesUserGroups bool // the history may rename a user group

	fixedNames map[uint64]string // by ID: the name of each room that was definitely never renamed
}

func directObject(uids ...uint64) object {
	if len(uids) == 0 || slices.Contains(uids, 0) {
		return object{}
	}
	return object{low: slices.Min(uids), high: slices.Max(uids)}
}

func (c *call) namesRoom() bool { return strings.HasPrefix(c.To, "#") || strings.Contains(c.To, ",") }

func findConversations(calls []*call, a *accounts, whole bool) *conversations {
	v := &conversations{accounts: a, byID: map[uint64]object{}, publicRooms: map[uint64]bool{},
		importPairs: map[uint64][]uint64{},
		imported:    map[uint64][]message{}, finishedImports: map[uint64]bool{}, pageSize: 50, roomsByName: map[string][]uint64{}}
	sends := map[string][]*call{} // by text
	for _, c := range calls {
		if size, is := strings.CutPrefix(c.Name, "page-messages="); is && c.isAdmin(lin.AdminSet) && !c.refused() {
			n, _ := strconv.ParseUint(size, 10, 64) // 0 on error, which accepts pages of any size
			v.pageSize = min(v.pageSize, n)
		}
		if c.isSend() && !c.refused() {
			sends[c.Body] = append(sends[c.Body], c)
		}
		if c.ok() {
			v.learnID(c)
		}
	}
	for _, c := range calls {
		// A text that was sent only once identifies the conversation that has this ID.
		for _, row := range c.answer.Rows {
			if s := sends[row.Body]; len(s) == 1 && !row.Edited && s[0].answer.Seq == row.Seq {
				v.recordConversationID(c.answer.Room, directObject(s[0].answer.Conv...))
			}
		}
	}
	if whole { // a partial history may be missing a rename
		v.fixedNames = findFixedNames(calls)
	}
	v.findScheduled(calls)
	for _, id := range v.roomsByName["#parley"] { // the delivery of a scheduled message may have identified it
		delete(v.byID, id)
	}
	return v
}

func (v *conversations) learnID(c *call) {
	for _, name := range []string{lowerASCII(c.To), lowerASCII(c.Name)} { // a rename has the new name in Name
		if c.Op == lin.OpRoom && c.answer.Room != 0 && !slices.Contains(v.roomsByName[name], c.answer.Room) {
			v.roomsByName[name] = append(v.roomsByName[name], c.answer.Room)
		}
	}
	switch id := c.answer.Room; {
	case c.isAdmin(lin.AdminImportBegin, lin.AdminImportPrivate):
		v.importPairs[id] = c.Conv
	case c.finishesImport() && c.To == "" && len(v.importPairs[c.Room]) > 0:
		v.recordConversationID(c.Room, directObject(v.importPairs[c.Room]...))
	case c.finishesImport():
		v.recordConversationID(c.Room, object{room: c.Room})
	case c.Op != lin.OpRoom, c.To == "", lowerASCII(c.To) == "#parley":
		// The call identifies no conversation that can be checked. That includes #parley, where the servers post
		// messages that are not recorded.
	case c.namesRoom():
		v.recordConversationID(id, object{room: id})
		v.publicRooms[id] = v.publicRooms[id] || c.inRoom(lin.RoomCreate)
	default:
		v.recordConversationID(id, v.objectOf(c))
	}
}

func (c *call) finishesImport() bool {
	return c.isAdmin(lin.AdminImportFinish, lin.AdminImportArchived)
}

func (v *conversations) recordConversationID(id uint64, o object) {
	if id != 0 {
		v.byID[id] = cmp.Or(v.byID[id], o)
	}
}

// objectOf returns the conversation of a call, or the zero object if the history does not reveal it.
func (v *conversations) objectOf(c *call) object {
	switch known := v.byID[cmp.Or(c.answer.Room, c.Room)]; {
	case c.Op == lin.OpSend:
		return directObject(c.answer.Conv...)
	case c.Op == lin.OpHistory:
		return directObject(c.Conv...)
	case known == object{} && c.ok() && c.To != "" && !c.namesRoom():
		return directObject(v.uidByDevice[c.Dev], v.partnerUID(c))
	default:
		return known
	}
}

// mayBeIn reports whether a command whose conversation is unknown may have changed the given conversation.
func (v *conversations) mayBeIn(c *call, k kind, o object) bool {
	if o.room != 0 { // any name matches, because rooms can be renamed
		mayNameRoom := c.Op == lin.OpRoom && c.Room == 0 && (c.To == "" || c.namesRoom())
		return mayNameRoom && c.unknown()
	}
	mayBeDirect := c.Op == lin.OpSend || (k == edit && !c.namesRoom())
	return o.low != 0 && mayBeDirect && (v.mayBeBetween(c, o.low, o.high) || v.mayBeBetween(c, o.high, o.low))
}

// assign adds each call to the partition of its conversation. A command whose conversation is unknown is added as an
// optional operation to every conversation that it may have targeted.
func (v *conversations) assign(calls []*call, all *partitions) {
	var unplaced []entry
	for _, c := range calls {
		op, modelled := v.operation(c)
		switch o := v.objectOf(c); {
		case !modelled:
		case o != object{}:
			all.of(o).add(c, op, c.unknown() || c.mayWriteNotice())
		case op.kind != read:
			unplaced = append(unplaced, entry{call: c, operation: op})
		}
	}
	for _, p := range all.list {
		for _, e := range unplaced {
			if v.mayBeIn(e.call, e.kind, p.object) {
				p.add(e.call, e.operation, true)
			}
		}
	}
	v.assignScheduled(all)
}

// mayWriteNotice reports whether the command posts a notice when it changes something. Its response does not show
// whether it did.
func (c *call) mayWriteNotice() bool {
	return c.inRoom(lin.RoomRename, lin.RoomUnarchive, lin.RoomShare, lin.RoomHide,
		lin.RoomOwnersOnly, lin.RoomAllWrite)
}

// operation converts a call into a model operation. It must be called for the calls in order.
func (v *conversations) operation(c *call) (op operation, modelled bool) {
	text := []message{{author: v.uidByDevice[c.Dev], text: c.Body}}
	worded := []message{{author: v.uidByDevice[c.Dev], anyText: true}}
	switch {
	case c.refused():
	case c.isSend():
		return operation{kind: send, number: c.answer.Seq, messages: text, unanswered: c.unknown()}, true
	case c.inRoom(lin.RoomTell) && c.Name != "":
		return operation{kind: send, number: c.answer.Seq, messages: []message{{author: serverAuthor, text: c.Body}}}, true
	case c.inRoom(lin.RoomTell):
		return operation{kind: send, number: c.answer.Seq, messages: []message{notice}, unanswered: c.unknown()}, true
	case c.inRoom(lin.RoomCreate, lin.RoomCreatePrivate, lin.RoomTopic, lin.RoomArchive, lin.RoomCreateHook),
		c.mayWriteNotice():
		return operation{kind: send, number: c.answer.Seq, messages: worded, unanswered: c.unknown()}, true
	case c.inRoom(lin.RoomInvite, lin.RoomRemove, lin.RoomLeave):
		return operation{kind: send, number: c.answer.Last, messages: worded, unanswered: c.unknown()}, c.unknown() ||
			c.answer.Last != 0
	case c.inRoom(lin.RoomEdit, lin.RoomUnsend, lin.RoomRemoveMessage), c.isAdmin(lin.AdminImportEdit):
		return operation{kind: edit, number: c.Seq, messages: text}, true
	case c.isPage():
		return v.page(c), !c.isDeniedPage()
	case c.inRoom(lin.RoomSummary):
		return operation{kind: read, number: c.answer.Last, filtered: true}, true
	case c.isAdmin(lin.AdminImportMessage, lin.AdminImportNotice) && c.Seq == uint64(len(v.imported[c.Room]))+1:
		v.imported[c.Room] = append(v.imported[c.Room],
			message{author: c.UID, text: c.Body, edited: c.Edited || c.Body == ""})
	case c.isAdmin(lin.AdminImportLate):
		return operation{kind: send, number: c.Seq,
			messages: []message{{author: c.UID, text: c.Body, edited: c.Edited || c.Body == ""}}}, true
	case c.finishesImport() && !v.finishedImports[c.Room]: // all imported messages appear in one step
		messages := v.imported[c.Room]
		v.finishedImports[c.Room] = true
		return operation{kind: send, number: uint64(len(messages)), messages: messages}, len(messages) > 0
	}
	return operation{}, false
}

// isDeniedPage reports whether a page may represent a rejection. A user who requests a conversation by ID without
// access to it gets an empty page.
func (c *call) isDeniedPage() bool {
	return c.Room != 0 && c.answer.Last == 0 && len(c.answer.Rows) == 0
}

func (v *conversations) page(c *call) operation {
	a := &c.answer
	op := operation{kind: read, number: a.Last, filtered: c.inRoom(lin.RoomThread, lin.RoomWithoutReplies),
		after: max(c.After+1, a.First) - 1, limit: max(1, min(c.Limit, v.pageSize)),
		messages: make([]message, len(a.Rows))}
	for i, row := range a.Rows {
		op.messages[i] = message{number: row.Seq, author: row.From, text: row.Body, edited: row.Edited,
			anyText: row.Edited && row.Body == "" && v.mayBeErased(row.From, c.to)}
	}
	// Older servers don't report where a new member's visible history starts.
	if a.First == 0 && v.byID[a.Room].room != 0 && !v.publicRooms[a.Room] {
		hidden := a.Last
		if len(a.Rows) > 0 {
			hidden = a.Rows[0].Seq - 1
		}
		op.after = max(op.after, hidden)
	}
	return op
}
