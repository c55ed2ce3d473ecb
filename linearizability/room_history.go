package linearizability

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Kinds of OpRoom. Each comment lists the fields of the call and, after the arrow, the fields of the response.
//
// A call identifies its conversation by To ("#ops", or "ada,bob" for a group DM) or by its ID in Room. Every response
// has the ID, except for a page that is read by name before the conversation's first message. The kinds from RoomEdit
// on also work in a DM, where To is the other participant.
const (
	RoomCreate        = "create"         // creates a public room: Body (the topic) → Seq of the notice
	RoomCreatePrivate = "create-private" // creates a private room; same fields as RoomCreate
	RoomTopic         = "topic"          // sets the topic: Body → Seq of the notice
	RoomArchive       = "archive"        // archives the room: → Seq of the notice
	RoomSend          = "send"           // sends a message: Body Root Both → Seq
	RoomJoin          = "join"           // → UID of the member, Seq of the room's last message
	// RoomLeave has the response fields of RoomJoin. If a private room announces the change, Last is the sequence
	// number of the notice.
	RoomLeave   = "leave"
	RoomInvite  = "invite"  // adds the user Name; same response as RoomLeave
	RoomRemove  = "remove"  // removes the user Name; same response as RoomLeave
	RoomPromote = "promote" // makes Name an owner; same response as RoomJoin
	RoomDemote  = "demote"  // makes Name an ordinary member; same response as RoomJoin
	RoomMembers = "members" // read-only: → Names, with "@" before each owner
	// RoomRename takes the new Name. The response has the Seq of the room's last message, which is a notice if anything
	// changed.
	RoomRename = "rename"
	// RoomFreeName releases one of the room's old names. It has the same fields as RoomRename, but posts no notice.
	RoomFreeName  = "free-name"
	RoomUnarchive = "unarchive" // reopens an archived room; same response as RoomRename
	// RoomShare lets members of a private room read the messages from before they joined. It has the same response as
	// RoomRename.
	RoomShare = "share-history"
	// RoomHide undoes RoomShare, and has the same response as RoomRename.
	RoomHide       = "hide-history"
	RoomEdit       = "edit"        // replaces the text of message Seq with Body → Seq
	RoomUnsend     = "unsend"      // deletes the caller's own message Seq → Seq
	RoomMarkRead   = "mark-read"   // marks messages up to Seq as read → Seq (the read marker)
	RoomMarkUnread = "mark-unread" // moves the read marker back; same fields as RoomMarkRead
	RoomMessages   = "messages"    // reads a page: After Limit → Rows First Last
	RoomSummary    = "summary"     // reads the unread count: → First Last Unread Seq (the read marker)

	RoomThread         = "thread"          // reads a thread: Root After Before Limit → Rows First Last More
	RoomWithoutReplies = "without-replies" // read-only: After Before Limit → Rows First Last More
	RoomReact          = "react"           // adds the reaction Body to message Seq → Seq
	RoomUnreact        = "unreact"         // removes a reaction; same fields as RoomReact
	RoomPin            = "pin"             // pins message Seq → Seq
	RoomUnpin          = "unpin"           // unpins a message; same fields as RoomPin
	RoomFollow         = "follow"          // follows the thread Root → Seq of the root
	RoomUnfollow       = "unfollow"        // stops following a thread; same fields as RoomFollow
	RoomMarkThread     = "mark-thread"     // marks thread Root as read up to Seq → Seq (its read marker)
)

var roomKinds = []string{RoomCreate, RoomCreatePrivate, RoomTopic, RoomArchive, RoomSend, RoomJoin, RoomLeave,
	RoomInvite, RoomRemove,
	RoomPromote, RoomDemote, RoomMembers, RoomEdit, RoomUnsend, RoomMarkRead, RoomMarkUnread, RoomMessages, RoomSummary,
	RoomRename, RoomFreeName, RoomUnarchive, RoomShare, RoomHide, RoomOwnersOnly, RoomAllWrite,
	RoomAutoJoin, RoomNoAutoJoin,
	RoomThread, RoomWithoutReplies, RoomReact, RoomUnreact, RoomPin, RoomUnpin, RoomFollow, RoomUnfollow,
	RoomMarkThread, RoomNotifyLevel,
	RoomRemoveMessage, RoomReport, RoomDismiss, RoomCreateHook,
	RoomSchedule, RoomRemind, RoomRemindMe, RoomEndStatus, RoomChangeText, RoomChangeTime, RoomChangeBoth, RoomCancel,
	RoomPutOff, RoomDone,
	RoomSendNow, RoomDeliver, RoomTell}

// Kinds of push for rooms and edits, with their fields.
const (
	PushRoomMessage = "room-message"  // a new message, with Room, Seq, From, Body and Edited
	PushRoomEdit    = "room-edit"     // like PushRoomMessage, for an edited or deleted message
	PushEdit        = "edit"          // like PushRoomEdit, in the DM whose ID is Room
	PushRoomCatchUp = "room-catch-up" // Room Seq ToSeq: a range of deferred messages
	PushJoined      = "joined"        // Room Seq: the account is a member for the messages after Seq
	PushLeft        = "left"          // Room Seq: the account left or was removed after message Seq
	PushUpgrade     = "upgrade"       // replaces all of the above for a client without room support
)

// IsRead reports whether a call is read-only and therefore has no Dseq.
func (e *Event) IsRead() bool {
	return e.Op == OpHistory || e.Op == OpList || (e.Op == OpRoom && roomCall{verb: e.Kind}.reads())
}

func isRoomName(name string) bool { return strings.HasPrefix(name, "#") }

// roomCall holds the arguments that are specific to OpRoom, and the thread placement of an OpSend.
type roomCall struct {
	verb   string // one of roomKinds; empty in other operations
	where  string // the call's To, case-folded
	roomID uint64
	seq    uint64

	placement
	before uint64
	spelt  string // the normalised room name that the call assigns or releases

	repeats bool
	// source is the scheduled message or reminder that this operation delivers, if the checker has inferred the
	// delivery.
	source *scheduled
	// predecessor is an indistinguishable scheduled message that must be delivered first, which keeps the search from
	// trying both orders.
	predecessor *scheduled

	// The remaining fields apply to a send that represents a scheduled delivery, for which later is true.
	later    bool
	unsigned bool              // the message has no author (uid 0)
	says     func(string) bool // matches the message's possible texts; if nil, the text is the call's Body
}

func (c roomCall) is(verbs ...string) bool { return slices.Contains(verbs, c.verb) }
func (c roomCall) reads() bool             { return c.readsPage() || c.is(RoomSummary, RoomMembers) }
func (c roomCall) readsPage() bool         { return c.verb == RoomMessages || c.readsFilteredPage() }
func (c roomCall) returnsFirstSeq() bool   { return c.readsPage() || c.verb == RoomSummary }
func (c roomCall) creates() bool           { return c.is(RoomCreate, RoomCreatePrivate) }
func (c roomCall) edits() bool             { return c.is(RoomEdit, RoomUnsend) }
func (c roomCall) marks() bool             { return c.is(RoomMarkRead, RoomMarkUnread) }
func (c roomCall) makesNotice() bool {
	return c.creates() || c.is(RoomTopic, RoomArchive, RoomCreateHook)
}
func (c roomCall) makesMessage() bool { return c.verb == RoomSend || c.makesNotice() }
func (c roomCall) namesMember() bool  { return c.is(RoomInvite, RoomRemove, RoomPromote, RoomDemote) }

// requiresOwner reports whether the command is restricted to the room's owners, or to administrators while the room has
// no owner.
func (c roomCall) requiresOwner() bool {
	return c.is(RoomTopic, RoomArchive, RoomRemove, RoomPromote, RoomDemote, RoomCreateHook) || c.configures()
}

// mayHavePosted reports whether o posted a message, or may have posted one that no response confirms.
func (o *operation) mayHavePosted() bool {
	mayHavePosted := (o.makesMessage() || o.postsNoticeIfChanged()) && o.code() == ""
	return mayHavePosted || o.hasMemberNotice() || (o.mayAnnounce() && o.unknown())
}

func (c roomCall) worksInDirect() bool {
	touchesMessage := c.edits() || c.changesMetadata() || c.moderates()
	return touchesMessage || c.marks() || c.readsPage() || c.is(RoomSummary, RoomNotifyLevel)
}

func (c roomCall) namesPartner() bool {
	return c.worksInDirect() && c.roomID == 0 && !isRoomName(c.where) && !c.namesGroup()
}

// Error codes that the model verifies only for OpRoom.
const (
	codeNoSuchRoom    = "E_NO_SUCH_ROOM"
	codeNoSuchMessage = "E_NO_SUCH_MESSAGE"
	codeNotAllowed    = "E_NOT_ALLOWED"
	codeRoomFull      = "E_ROOM_FULL"
	codeUnsent        = "E_UNSENT"
)

// models reports whether the model can verify a rejection of this call with the given error code.
func (c roomCall) models(code string) bool {
	switch code {
	case codeNoSuchRoom, codeNotAllowed, codeRoomFull, codeUnsent:
		return c.verb != ""
	case codeNoSuchMessage: // histories don't record which message a send quotes
		return c.worksInDirect() || c.replies()
	case codeNoSuchReport:
		return c.verb == RoomDismiss
	case codeGone:
		return c.namesItem() && !c.cancelsForRoom()
	case codeIsReply:
		return c.root != 0
	case codeBadEmoji, codeTooManyReactions:
		return c.reacts()
	case codeBadGroup:
		return c.namesGroup()
	case codeBadName, codeTooManyNames:
		return c.creates() || c.configures()
	}
	return false
}

func (w *recordWriter) roomCall(o *operation, l *line) {
	to := normaliseRoomName(w.r.words.at(l.no[cTo]))
	call := roomCall{verb: w.r.words.at(l.no[cKind]), where: fold(to), roomID: l.Room, seq: l.Seq,
		before: l.Before, repeats: l.Repeats}
	switch {
	case call.creates():
		call.spelt = to
	case call.is(RoomRename, RoomFreeName):
		call.spelt = normaliseRoomName(w.r.words.at(l.no[cName]))
	case call.is(RoomSend, RoomThread, RoomSchedule) || call.follows():
		call.placement = placement{l.Root, l.Both && l.Root != 0}
	case call.verb == RoomTell && l.no[cBody] != 0:
		call.seq = noticeItemID(w.r.words.at(l.no[cBody]))
	}
	o.callDetails = &callDetails{roomCall: call, After: l.After, Limit: l.Limit, in: w.r}
	o.body = l.no[cBody]
	switch {
	case call.byServers():
		o.Conv = l.Conv
		o.conv = l.no[cConv]
		if l.no[cName] != 0 {
			o.user = l.no[cName]
			o.key = w.key(l.no[cName])
		}
	case call.namesMember(), o.createsHook():
		o.user = l.no[cName]
		o.key = w.key(l.no[cName])
	case call.namesPartner(), call.schedulesDirect():
		o.user = l.no[cTo]
		o.key = w.key(l.no[cTo])
	}
}

// roomFacts holds what the responses reveal about rooms, independently of the order of operations.
type roomFacts struct {
	// used is true if the history involves rooms. Otherwise the model skips them.
	used           bool
	edited         bool   // a message may have been edited or erased
	readMarksSince uint64 // time from which the cluster definitely supported read marks
	level7Since    uint64 // time from which the cluster was definitely at feature level 7

	erases  bool // a command may have erased in bulk or set a retention period
	expires bool // a command may have set a retention period
	// warns is true if #parley, the room in which servers warn administrators, may exist.
	warns bool

	// withoutDevice is true if the history has webhooks, bots, imports, scheduled messages or user groups.
	withoutDevice  bool
	imports        map[uint64]importedConversation // by room ID
	importedDirect map[convID]uint64               // last imported sequence number of each DM
	late           lateMessages

	guests []*operation // commands that may have created guests

	private map[string]bool // names that a private room may have had
	renamed map[string]bool // names that a rename may have assigned

	// names maps the ID of each room or group DM to a name that resolved to it.
	names map[uint64]string
	// began maps a conversation ID to the operation that created the room or sent the first message of the DM or group
	// DM.
	began map[uint64]*operation
}

func newRoomFacts(ops []*operation) roomFacts {
	if !slices.ContainsFunc(ops, (*operation).needsRooms) {
		return roomFacts{}
	}
	f := roomFacts{
		used: true, readMarksSince: forever, level7Since: forever,
		private: map[string]bool{}, renamed: map[string]bool{},
		names: map[uint64]string{}, began: map[uint64]*operation{},
		imports: map[uint64]importedConversation{}, importedDirect: map[convID]uint64{},
	}
	for _, o := range ops {
		f.withoutDevice = f.withoutDevice || o.withoutDevice()
		if o.code() == "" {
			f.notePossible(o)
		}
		if o.ok() {
			f.noteCertain(o)
		}
	}
	return f
}

// notePossible records the possible effects of an operation that was not rejected, but may have no response.
func (f *roomFacts) notePossible(o *operation) {
	f.erases = f.erases || o.erasesInBulk()
	f.expires = f.expires || o.setsRetention()
	f.edited = f.edited || f.erases || o.changesMessageText()
	// The identity provider may remove a linked account.
	f.warns = f.warns || o.verb == RoomReport || o.isKind(AdminLink)
	f.warns = f.warns || (o.isKind(AdminOther) && o.text() == warningRoom)
	if o.importsConversation() {
		f.noteImport(o)
	}
	switch o.verb {
	case RoomCreatePrivate:
		f.private[o.where] = true
	case RoomRename:
		f.renamed[fold(o.spelt)] = true
	}
	if o.makesGuests() {
		f.guests = append(f.guests, o)
	}
}

// noteCertain records what the response to a successful operation proves.
func (f *roomFacts) noteCertain(o *operation) {
	if o.needsLevel7() {
		f.level7Since = min(f.level7Since, o.ret)
	}
	beginsDirect := o.op == opSend && o.ans.Seq == 1 && o.pos() != 0
	if beginsDirect {
		f.began[o.pos()] = o
	}
	if o.op != opRoom || o.ans.Room == 0 {
		return
	}
	if o.readsFilteredPage() && o.namesPartner() { // servers without room support also serve this read
		return
	}
	f.readMarksSince = min(f.readMarksSince, o.ret)
	if isRoomName(o.where) || o.namesGroup() {
		f.names[o.ans.Room] = o.where
	}
	if o.creates() || o.mayOpenGroup() {
		f.began[o.ans.Room] = o
	}
}

func (o *operation) needsRooms() bool {
	worksInRoom := o.op == opRoom || o.administersRooms() || o.root != 0
	return worksInRoom || o.makesGuests() || o.erasesInBulk() || o.withoutDevice()
}

// changesMessageText reports whether the command edits or erases the text of a single message.
func (c roomCall) changesMessageText() bool { return c.edits() || c.verb == RoomRemoveMessage }

// needsLevel7 reports whether o uses a feature that requires feature level 7.
func (o *operation) needsLevel7() bool {
	concernsRemoval := o.moderates() || o.erasesInBulk()
	addsToMessage := o.replies() || o.changesMetadata()
	usesNewRoomFeature := o.configures() || o.namesGroup() || o.hasMemberNotice() || o.verb == RoomNotifyLevel
	needsNewAccountKind := o.withoutDevice() || o.makesGuests()
	return concernsRemoval || addsToMessage || usesNewRoomFeature || needsNewAccountKind
}

// mayBeBelowLevel7 reports whether the cluster may have been below feature level 7 when the call took effect.
func (sp *spec) mayBeBelowLevel7(st *step) bool { return st.call <= sp.rooms.level7Since }

// missingRooms describes the first sign that room activity is missing from the history, or returns "". made holds the
// account names that may have been registered.
func (ev *evidence) missingRooms(made map[string]bool) string {
	c := newRoomCensus(ev, made)
	for _, o := range ev.ops {
		if text := c.missingInCall(o); text != "" {
			return text
		}
	}
	for _, f := range ev.feeds {
		for e := range f.pushes() {
			inRoom := e.variant == pushRoom && e.Kind != PushEdit
			if inRoom && c.exceedsSent(e.Room, max(e.Seq, e.ToSeq)) {
				return fmt.Sprintf("%s has more messages than were sent here", ev.roomName(e.Room))
			}
		}
	}
	return ""
}

// roomInventory lists the rooms and messages that a history's own commands account for.
type roomInventory struct {
	ev           *evidence
	accountNames map[string]bool // names that accounts may have had
	roomNames    map[string]bool // names that rooms may have had
	// messages counts the messages sent, by room ID. ID 0 counts sends without a response, which may be in any room.
	messages map[uint64]uint64
}

func newRoomCensus(ev *evidence, made map[string]bool) *roomInventory {
	c := &roomInventory{ev: ev, accountNames: made, roomNames: map[string]bool{general: true}, messages: map[uint64]uint64{}}
	maps.Copy(c.roomNames, ev.rooms.renamed)
	for o := range each(ev.ops, ev.scheduled.sends) {
		switch {
		case o.finishesImport():
			c.roomNames[fold(o.spelt)] = true
			continue
		case !o.mayHavePosted():
			continue
		case o.ok():
			c.messages[o.ans.Room]++
		default:
			c.messages[0]++
		}
		if o.creates() {
			c.roomNames[o.where] = true
		}
	}
	return c
}

// exceedsSent reports whether too few messages were sent to explain sequence number seq, in a room that may predate the
// history.
func (c *roomInventory) exceedsSent(id, seq uint64) bool {
	return c.ev.rooms.began[id] == nil && seq > c.messages[id]+c.messages[0]
}

func (c *roomInventory) missingInCall(o *operation) string {
	if o.op != opRoom {
		return ""
	}
	findsRoom := isRoomName(o.where) && (o.ok() || o.code() == codeNameTaken || o.code() == codeNotMember)
	findsNewName := o.verb == RoomRename && o.code() == codeNameTaken
	refusedAsGuest := o.creates() && o.code() == codeNotAllowed && o.where != general
	switch {
	case findsRoom && !c.roomNames[o.where]:
		return fmt.Sprintf("%s finds %s, which nobody created here", o.who(), quoted(o.where))
	case findsNewName && !c.roomNames[fold(o.spelt)]:
		return fmt.Sprintf("%s finds %s, which nobody created here", o.who(), quoted(o.spelt))
	case refusedAsGuest && len(c.ev.rooms.guests) == 0:
		return fmt.Sprintf("%s is refused like a guest, and nobody here made one", o.who())
	case !o.ok():
	case o.namesItem() && len(c.ev.scheduled.candidatesFor(o)) == 0:
		return fmt.Sprintf("%s %s, which nobody scheduled here", o.who(), o.deed())
	case c.mentionsUnknownAccount(o):
		return fmt.Sprintf("%s %s, and meets an account that nobody signed up here", o.who(), o.deed())
	case c.ev.mayFollowSuspension(o):
		return fmt.Sprintf("%s %s as if its owner were suspended, and nobody here did that", o.who(), o.deed())
	case !o.namesPartner() && !o.concernsItem() && c.exceedsSent(o.ans.Room, max(o.ans.Seq, o.ans.Last)):
		return fmt.Sprintf("%s has more messages than were sent here", o.roomName())
	}
	return ""
}

// mentionsUnknownAccount reports whether a call or its response contains an account name that was not registered in the
// history.
func (c *roomInventory) mentionsUnknownAccount(o *operation) bool {
	stranger := func(name string) bool { return !c.accountNames[fold(strings.TrimPrefix(name, "@"))] } // "@" marks an owner
	namesStranger := (o.key != nobody && stranger(o.userName())) ||
		(o.namesGroup() && slices.ContainsFunc(strings.Split(o.where, ","), stranger))
	return namesStranger || slices.ContainsFunc(o.ans.Names, stranger)
}

func (r *record) roomName(id uint64) string {
	if name := r.rooms.names[id]; name != "" {
		return quoted(name)
	}
	return fmt.Sprintf("conversation %d", id)
}

func (o *operation) roomName() string {
	switch {
	case o.roomID != 0:
		return o.in.roomName(o.roomID)
	case o.posted && o.where == "":
		return "its room"
	case o.namesPartner():
		return "the conversation with " + quoted(o.where)
	}
	return quoted(o.where)
}

// roomDeed describes an OpRoom for failure reports, as a verb phrase.
func (o *operation) roomDeed() string {
	if o.concernsItem() {
		return o.itemDeed()
	}
	text := cmp.Or(map[string]string{
		RoomCreatePrivate: "creates ROOM, private", RoomTopic: "sets the topic of ROOM",
		RoomSend:   "sends BODY to ROOM" + o.inThread(),
		RoomInvite: "invites NAME to ROOM", RoomRemove: "removes NAME from ROOM",
		RoomPromote: "promotes NAME in ROOM", RoomDemote: "demotes NAME in ROOM",
		RoomMembers: "lists the members of ROOM",
		RoomEdit:    "changes message SEQ of ROOM to BODY", RoomUnsend: "takes back message SEQ of ROOM",
		RoomMarkRead: "marks ROOM as read up to SEQ", RoomMarkUnread: "marks ROOM as unread after SEQ",
		roomRaise:    "finds feature level 7 in force in ROOM",
		roomRaiseAll: "finds feature level 13 in force in ROOM",
		RoomMessages: "reads ROOM after AFTER", RoomSummary: "counts the unread of ROOM",
		RoomRename: "renames ROOM to SPELT", RoomFreeName: "frees the name SPELT of ROOM",
		RoomShare: "shares the history of ROOM", RoomHide: "hides the history of ROOM",
		RoomOwnersOnly: "lets only owners write in ROOM", RoomAllWrite: "lets all members write in ROOM",
		RoomAutoJoin: "has newcomers join ROOM", RoomNoAutoJoin: "no longer has newcomers join ROOM",
		RoomThread: "reads thread ROOT of ROOM", RoomWithoutReplies: "reads ROOM without replies",
		RoomReact: "reacts to message SEQ of ROOM", RoomUnreact: "takes a reaction off message SEQ of ROOM",
		RoomPin: "pins message SEQ of ROOM", RoomUnpin: "unpins message SEQ of ROOM",
		RoomFollow: "follows thread ROOT of ROOM", RoomUnfollow: "stops following thread ROOT of ROOM",
		RoomMarkThread: "marks thread ROOT of ROOM as read", RoomNotifyLevel: "chooses what notifies in ROOM",
		RoomRemoveMessage: "removes message SEQ of ROOM", RoomReport: "reports message SEQ of ROOM",
		RoomDismiss:    "dismisses the reports on message SEQ of ROOM",
		RoomCreateHook: "adds the webhook NAME to ROOM, with BODY",
	}[o.verb], o.verb+"s ROOM")
	return strings.NewReplacer("ROOM", o.roomName(), "NAME", quoted(o.userName()), "BODY", quoted(o.text()),
		"SEQ", fmt.Sprint(o.seq), "AFTER", fmt.Sprint(o.After), "ROOT", fmt.Sprint(o.root), "SPELT",
		quoted(o.spelt)).Replace(text)
}

// roomAnswerText describes a response to o for failure reports.
func (o *operation) roomAnswerText(e Event) string {
	text := fmt.Sprintf("seq %d", e.Seq)
	switch {
	case o.readsPage() && e.More:
		text = fmt.Sprintf("%s and more, last %d", rowsText(e.Rows), e.Last)
	case o.readsPage():
		text = fmt.Sprintf("%s last %d", rowsText(e.Rows), e.Last)
	case o.verb == RoomSummary:
		text = fmt.Sprintf("mark %d, %d unread of %d", e.Seq, e.Unread, e.Last)
	case o.verb == RoomMembers:
		text = some(e.Names)
	case o.concernsItem() && !o.delivers():
		text = fmt.Sprintf("item %d", e.Seq)
	case o.marks():
		text = fmt.Sprintf("mark %d", e.Seq)
	case e.UID != 0 && o.mayAnnounce() && e.Last != 0:
		text = fmt.Sprintf("uid %d after message %d, notice %d", e.UID, e.Seq, e.Last)
	case o.createsHook():
		text = fmt.Sprintf("uid %d, notice %d", e.UID, e.Seq)
	case e.UID != 0:
		text = fmt.Sprintf("uid %d after message %d", e.UID, e.Seq)
	}
	text += firstText(e.First)
	if e.Room == 0 {
		return text
	}
	return fmt.Sprintf("%s (id %d)", text, e.Room)
}
