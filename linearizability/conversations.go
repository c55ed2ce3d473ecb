package linearizability

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// conversations converts calls into operations and determines the conversation of each. A call can identify a DM in
// three ways: by its two uids, by the other participant's name, or by an ID, as for a room.
type conversations struct {
	*accounts
	byID            map[uint64]object
	publicRooms     map[uint64]bool       // rooms whose members can read the whole history
	importedDMs     map[uint64]object     // the members of an imported DM, by ID
	imported        map[uint64][]*message // the messages imported so far, by ID
	finishedImports map[uint64]bool       // IDs of finished imports, whose later commands are retries
	pageSize        uint64                // the smallest size to which a server may truncate a page

	roomsByName    map[string][]uint64 // IDs of the rooms that each name has resolved to
	scheduledItems []*scheduledItem
	// recordsDeliveries is true if the history has a call for every delivery of a scheduled message or reminder.
	recordsDeliveries bool
	renamesUserGroups bool // the history may rename a user group
	hasUnknownEffects bool // see call.mayHaveUnknownEffects
	mayEraseTexts     bool // see call.mayEraseTexts

	wasSent func(*message) bool // see sentTexts

	roomNames  map[uint64]string // by ID: the name with which each room was created
	fixedNames map[uint64]string // by ID: the name of each room that was definitely never renamed
}

func dmObject(uids ...uint64) object {
	if len(uids) == 0 || slices.Contains(uids, 0) {
		return object{}
	}
	return object{lowUID: slices.Min(uids), highUID: slices.Max(uids)}
}

func (c *call) namesGroup() bool { return !strings.HasPrefix(c.To, "#") && strings.Contains(c.To, ",") }
func (c *call) namesRoom() bool  { return strings.HasPrefix(c.To, "#") || c.namesGroup() }

func findConversations(calls []*call, a *accounts) *conversations {
	v := &conversations{accounts: a, byID: map[uint64]object{}, publicRooms: map[uint64]bool{},
		importedDMs: map[uint64]object{}, roomNames: map[uint64]string{},
		imported: map[uint64][]*message{}, finishedImports: map[uint64]bool{}, pageSize: 50, roomsByName: map[string][]uint64{}}
	for _, c := range calls {
		if size, is := strings.CutPrefix(c.Name, "page-messages="); is && c.isAdminOp(AdminSet) && !c.isRejected() {
			n, _ := strconv.ParseUint(size, 10, 64) // 0 on error, which accepts pages of any size
			v.pageSize = min(v.pageSize, n)
		}
		v.hasUnknownEffects = v.hasUnknownEffects || c.mayHaveUnknownEffects()
		v.mayEraseTexts = v.mayEraseTexts || c.mayEraseTexts()
		if c.succeeded() {
			v.learnID(c)
		}
	}
	v.learnIDsFromTexts(calls)
	v.fixedNames = findFixedNames(calls)
	v.findScheduled(calls)
	for _, id := range v.roomsByName["#parley"] { // the delivery of a scheduled message may have identified it
		delete(v.byID, id)
	}
	return v
}

// learnIDsFromTexts determines which DM a conversation ID refers to, if a page that was read by that ID shows a text
// that was sent only once.
func (v *conversations) learnIDsFromTexts(calls []*call) {
	isUnidentified := func(c *call) bool {
		return len(c.answer.Rows) > 0 && c.answer.Room != 0 && v.byID[c.answer.Room] == object{}
	}
	if !slices.ContainsFunc(calls, isUnidentified) {
		return
	}
	onlySend := map[string]*call{} // nil if the text was sent more than once
	for _, c := range calls {
		if _, isRepeated := onlySend[c.Body]; c.isSend() && !c.isRejected() {
			onlySend[c.Body] = c
			if isRepeated {
				onlySend[c.Body] = nil
			}
		}
	}
	for _, c := range calls {
		for _, m := range c.answer.Rows {
			if s := onlySend[m.text]; s != nil && !m.edited && s.answer.Seq == m.seq {
				v.recordConversationID(c.answer.Room, s.answer.dmOfSend())
			}
		}
	}
}

func (v *conversations) learnID(c *call) {
	for _, name := range []string{lowerASCII(c.To), lowerASCII(c.Name)} { // a rename has the new name in Name
		isNamed := c.Op == OpRoom && c.answer.Room != 0 && (strings.HasPrefix(name, "#") || strings.Contains(name, ","))
		if isNamed && !slices.Contains(v.roomsByName[name], c.answer.Room) {
			v.roomsByName[name] = append(v.roomsByName[name], c.answer.Room)
		}
	}
	switch id := c.answer.Room; {
	case c.isAdminOp(AdminImportBegin, AdminImportPrivate):
		v.importedDMs[id] = c.Conv
	case c.finishesImport() && c.To == "" && v.importedDMs[c.Room].isDirect():
		v.recordConversationID(c.Room, v.importedDMs[c.Room])
	case c.finishesImport():
		v.recordConversationID(c.Room, object{room: c.Room})
	case c.Op != OpRoom, c.To == "", lowerASCII(c.To) == "#parley":
		// The call identifies no conversation that can be checked. That includes #parley, where the servers post
		// messages that are not recorded.
	case c.namesRoom():
		v.recordConversationID(id, object{room: id})
		v.publicRooms[id] = v.publicRooms[id] || c.isRoomOp(RoomCreate)
		if c.isRoomOp(RoomCreate, RoomCreatePrivate) && id != 0 {
			v.roomNames[id] = strings.Trim(quote(c.To), `"`)
		}
	default:
		v.recordConversationID(id, v.objectOf(c))
	}
}

func (c *call) finishesImport() bool {
	return c.isAdminOp(AdminImportFinish, AdminImportArchived)
}

func (v *conversations) recordConversationID(id uint64, o object) {
	if id != 0 {
		v.byID[id] = cmp.Or(v.byID[id], o)
	}
}

// objectOf returns the conversation of a call, or the zero object if the history does not reveal it.
func (v *conversations) objectOf(c *call) object {
	switch known := v.byID[cmp.Or(c.answer.Room, c.Room)]; {
	case c.Op == OpSend:
		return c.answer.dmOfSend()
	case c.Op == OpHistory:
		return c.Conv
	case known == object{} && c.succeeded() && c.To != "" && !c.namesRoom():
		return dmObject(v.uidByDevice[c.Dev], v.partnerUID(c))
	default:
		return known
	}
}

// mayAffectConversation reports whether a command whose conversation is unknown may have changed the given conversation.
func (v *conversations) mayAffectConversation(c *call, k kind, o object) bool {
	if o.room != 0 {
		mayNameRoom := c.Op == OpRoom && c.Room == 0 && (c.To == "" || c.namesRoom())
		return mayNameRoom && c.hasNoResponse() && !v.namesOtherRoom(c, o)
	}
	mayBeDirect := c.Op == OpSend || (k == edit && !c.namesRoom())
	return o.lowUID != 0 && mayBeDirect &&
		(v.mayBeBetweenAccounts(c, o.lowUID, o.highUID) || v.mayBeBetweenAccounts(c, o.highUID, o.lowUID))
}

// assign adds each call to the partition of its conversation. A command whose conversation is unknown is added as an
// optional operation to every conversation that it may have targeted.
func (v *conversations) assign(r *recording, all *partitions) {
	var unplaced []entry
	for _, c := range r.calls {
		op, modelled := v.operation(c)
		switch o := v.objectOf(c); {
		case !modelled:
		case o != object{}:
			all.of(o).add(c, op, c.hasNoResponse() || c.mayWriteNotice())
		case op.kind != read:
			unplaced = append(unplaced, entry{call: c, operation: op})
		}
	}
	v.wasSent = v.sentTexts(r)
	v.assignCallsWithUnknownConversation(unplaced, all)
	v.assignScheduledCalls(all)
	for _, p := range all.list {
		if p.name != "" {
			continue
		}
		p.mayBeScheduled = v.scheduledTextsIn(p.object)
		if !r.hasAllClients { // real clients cannot record what integrations do over HTTP
			p.mayRepeat = v.integrations
		}
		p.acceptAnyEditedText(func(page *entry, m *message) bool { return m.text == "" && v.mayBeErased(m.author, page.to) })
		p.addUnrecorded(v.unrecordedFilterFor(p.object))
		v.assignDeliveries(p)
	}
}

func (v *conversations) assignCallsWithUnknownConversation(unplaced []entry, all *partitions) {
	byCaller := map[uint64][]entry{} // 0 stands for any account
	for _, e := range unplaced {
		caller := v.uidByDevice[e.call.Dev]
		if e.call.isRoomOp(RoomRemoveMessage) {
			caller = 0
		}
		byCaller[caller] = append(byCaller[caller], e)
	}
	for _, p := range all.list {
		var candidates []entry
		switch {
		case p.room != 0:
			candidates = unplaced
		case p.isSelfDM():
			candidates = slices.Concat(byCaller[0], byCaller[p.lowUID])
		case p.isDirect():
			candidates = slices.Concat(byCaller[0], byCaller[p.lowUID], byCaller[p.highUID])
		}
		for _, e := range candidates {
			if v.mayAffectConversation(e.call, e.kind, p.object) {
				p.add(e.call, e.operation, true)
			}
		}
	}
}

// mayWriteNotice reports whether the command posts a notice when it changes something. Its response does not show
// whether it did.
func (c *call) mayWriteNotice() bool {
	return c.isRoomOp(RoomRename, RoomUnarchive, RoomShare, RoomHide,
		RoomOwnersOnly, RoomAllWrite)
}

// operation converts a call into a model operation. It must be called for the calls in order.
func (v *conversations) operation(c *call) (op operation, modelled bool) {
	posted := func(number uint64, isNotice bool) operation {
		m := &message{author: v.uidByDevice[c.Dev], text: c.Body, anyText: isNotice}
		return operation{kind: send, seq: number, messages: []*message{m}, unanswered: c.hasNoResponse()}
	}
	imported := func() *message { return &message{author: c.UID, text: c.Body, edited: c.Edited || c.Body == ""} }
	switch {
	case c.isRejected():
	case c.isSend():
		return posted(c.answer.Seq, false), true
	case c.isRoomOp(RoomCreate, RoomCreatePrivate, RoomTopic, RoomArchive, RoomCreateHook),
		c.mayWriteNotice():
		return posted(c.answer.Seq, true), true
	case c.isRoomOp(RoomInvite, RoomRemove, RoomLeave, RoomJoin):
		return posted(c.answer.Last, true), (c.hasNoResponse() && c.Kind != RoomJoin) || c.answer.Last != 0
	case c.isRoomOp(RoomEdit, RoomUnsend, RoomRemoveMessage), c.isAdminOp(AdminImportEdit):
		return operation{kind: edit, seq: c.Seq, messages: []*message{{text: c.Body}}}, true
	case c.isPageRead():
		return v.pageReadOperation(c), !c.mayBeDeniedPageRead()
	case c.isRoomOp(RoomSummary):
		return operation{kind: read, seq: c.answer.Last, isFilteredPage: true}, true
	case c.isAdminOp(AdminImportMessage, AdminImportNotice) && c.Seq == uint64(len(v.imported[c.Room]))+1:
		v.imported[c.Room] = append(v.imported[c.Room], imported())
	case c.isAdminOp(AdminImportLate):
		return operation{kind: send, seq: c.Seq, messages: []*message{imported()}}, true
	case c.finishesImport() && !v.finishedImports[c.Room]: // all imported messages appear in one step
		messages := v.imported[c.Room]
		v.finishedImports[c.Room] = true
		return operation{kind: send, seq: uint64(len(messages)), messages: messages}, len(messages) > 0
	}
	return operation{}, false
}

// mayBeDeniedPageRead reports whether a page may represent a rejection. A user who requests a conversation by ID without
// access to it gets an empty page.
func (c *call) mayBeDeniedPageRead() bool {
	return c.Room != 0 && c.answer.Last == 0 && len(c.answer.Rows) == 0
}

func (v *conversations) pageReadOperation(c *call) operation {
	a := &c.answer
	op := operation{kind: read, seq: a.Last, isFilteredPage: c.isRoomOp(RoomThread, RoomWithoutReplies),
		after: max(c.After+1, a.First) - 1, limit: max(1, min(c.Limit, v.pageSize)),
		messages: a.Rows}
	// Older servers don't report where a new member's visible history starts.
	if a.First == 0 && v.byID[a.Room].room != 0 && !v.publicRooms[a.Room] {
		hidden := a.Last
		if len(a.Rows) > 0 {
			hidden = a.Rows[0].seq - 1
		}
		op.after = max(op.after, hidden)
	}
	return op
}
