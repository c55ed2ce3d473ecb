package crosscheck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	lin "parley/linearizability"
)

// conversations turns calls into operations, and finds the conversation of each. Calls name a direct conversation in
// three ways: by its two uids, by the partner's name, or by an id as they do rooms.
type conversations struct {
	*accounts
	byID     map[uint64]object
	public   map[uint64]bool      // the rooms of which every member may read all
	importOf map[uint64][]uint64  // the two uids for which an import was begun, by id
	imported map[uint64][]message // what an import holds so far
	finished map[uint64]bool      // an import's later commands are repeats
	pageSize uint64               // no server cuts a page to fewer messages

	named   map[string][]uint64 // by name: the rooms that it has led to
	items   []*scheduled
	seesLog bool // the history has a call for each delivery of an item
	renames bool // it may rename a user group

	onlyName map[uint64]string // by id: the name of a room that surely never had another
}

func between(uids ...uint64) object {
	if len(uids) == 0 || slices.Contains(uids, 0) {
		return object{}
	}
	return object{low: slices.Min(uids), high: slices.Max(uids)}
}

func (c *call) namesRoom() bool { return strings.HasPrefix(c.To, "#") || strings.Contains(c.To, ",") }

func findConversations(calls []*call, a *accounts, whole bool) *conversations {
	v := &conversations{accounts: a, byID: map[uint64]object{}, public: map[uint64]bool{},
		importOf: map[uint64][]uint64{},
		imported: map[uint64][]message{}, finished: map[uint64]bool{}, pageSize: 50, named: map[string][]uint64{}}
	sends := map[string][]*call{} // by text
	for _, c := range calls {
		if size, is := strings.CutPrefix(c.Name, "page-messages="); is && c.isAdmin(lin.AdminSet) && !c.refused() {
			n, _ := strconv.ParseUint(size, 10, 64) // 0 allows pages of any size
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
		for _, row := range c.answer.Rows { // a text that was sent only once shows which conversation has this id
			if s := sends[row.Body]; len(s) == 1 && !row.Edited && s[0].answer.Seq == row.Seq {
				v.identify(c.answer.Room, between(s[0].answer.Conv...))
			}
		}
	}
	if whole { // or else a rename may be missing
		v.onlyName = onlyNames(calls)
	}
	v.findScheduled(calls)
	return v
}

func (v *conversations) learnID(c *call) {
	for _, name := range []string{lower(c.To), lower(c.Name)} { // a rename has the new one in Name
		if c.Op == lin.OpRoom && c.answer.Room != 0 && !slices.Contains(v.named[name], c.answer.Room) {
			v.named[name] = append(v.named[name], c.answer.Room)
		}
	}
	switch id := c.answer.Room; {
	case c.isAdmin(lin.AdminImportBegin, lin.AdminImportPrivate):
		v.importOf[id] = c.Conv
	case c.finishesImport() && c.To == "" && len(v.importOf[c.Room]) > 0:
		v.identify(c.Room, between(v.importOf[c.Room]...))
	case c.finishesImport():
		v.identify(c.Room, object{room: c.Room})
	case c.Op != lin.OpRoom, c.To == "", lower(c.To) == "#parley":
		// the servers write into that room, and record nothing
	case c.namesRoom():
		v.identify(id, object{room: id})
		v.public[id] = v.public[id] || c.inRoom(lin.RoomCreate)
	default:
		v.identify(id, v.of(c))
	}
}

func (c *call) finishesImport() bool {
	return c.isAdmin(lin.AdminImportFinish, lin.AdminImportArchived)
}

func (v *conversations) identify(id uint64, o object) {
	if id != 0 {
		v.byID[id] = cmp.Or(v.byID[id], o)
	}
}

// of returns the conversation of a call, or the zero object if the history does not show it.
func (v *conversations) of(c *call) object {
	switch known := v.byID[cmp.Or(c.answer.Room, c.Room)]; {
	case c.Op == lin.OpSend:
		return between(c.answer.Conv...)
	case c.Op == lin.OpHistory:
		return between(c.Conv...)
	case known == object{} && c.ok() && c.To != "" && !c.namesRoom():
		return between(v.uids[c.Dev], v.partner(c))
	default:
		return known
	}
}

// mayBeIn says whether a command whose conversation is not known may have changed this one.
func (v *conversations) mayBeIn(c *call, k kind, o object) bool {
	if o.room != 0 { // by any name, because rooms are renamed
		mayNameRoom := c.Op == lin.OpRoom && c.Room == 0 && (c.To == "" || c.namesRoom())
		return mayNameRoom && c.unknown()
	}
	mayBeDirect := c.Op == lin.OpSend || (k == edit && !c.namesRoom())
	return o.low != 0 && mayBeDirect && (v.mayBeBetween(c, o.low, o.high) || v.mayBeBetween(c, o.high, o.low))
}

// sort gives each call to the partition of its conversation. If that is not known, a command may take effect in each
// one that it may be in.
func (v *conversations) sort(calls []*call, all *partitions) {
	var unplaced []entry
	for _, c := range calls {
		op, modelled := v.operation(c)
		switch o := v.of(c); {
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
	v.sortScheduled(all)
}

// mayWriteNotice says that a command writes a notice if it changes anything. Its answer does not say whether it did.
func (c *call) mayWriteNotice() bool {
	return c.inRoom(lin.RoomRename, lin.RoomUnarchive, lin.RoomShare, lin.RoomHide,
		lin.RoomOwnersOnly, lin.RoomAllWrite)
}

// operation translates a call. It must get the calls in their order.
func (v *conversations) operation(c *call) (op operation, modelled bool) {
	text := []message{{author: v.uids[c.Dev], text: c.Body}}
	worded := []message{{author: v.uids[c.Dev], anyText: true}}
	switch {
	case c.refused():
	case c.isSend():
		return operation{kind: send, number: c.answer.Seq, messages: text, unanswered: c.unknown()}, true
	case c.inRoom(lin.RoomTell) && c.Name != "":
		return operation{kind: send, number: c.answer.Seq, messages: []message{{author: servers, text: c.Body}}}, true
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
	case c.finishesImport() && !v.finished[c.Room]: // all its messages appear at once
		messages := v.imported[c.Room]
		v.finished[c.Room] = true
		return operation{kind: send, number: uint64(len(messages)), messages: messages}, len(messages) > 0
	}
	return operation{}, false
}

// isDeniedPage says that a page may stand for a refusal: who asks by id for a conversation that they may not read gets
// an empty one.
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
	// older servers do not say where a newcomer's part begins
	if a.First == 0 && v.byID[a.Room].room != 0 && !v.public[a.Room] {
		hidden := a.Last
		if len(a.Rows) > 0 {
			hidden = a.Rows[0].Seq - 1
		}
		op.after = max(op.after, hidden)
	}
	return op
}
