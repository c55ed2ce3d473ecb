package linearizability

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The kinds of OpRoom, with their arguments and results. A call names its conversation by To ("#ops", or "ada,bob" for
// a group) or by its id, Room. Every answer has the id, except a page that is read by name before the conversation's
// first message. The kinds from RoomEdit on also work in a direct conversation, where To is the partner.
const (
	RoomCreate        = "create"         // Body, the topic → Seq of the notice
	RoomCreatePrivate = "create-private" // the same
	RoomTopic         = "topic"          // Body → Seq of the notice
	RoomArchive       = "archive"        // → Seq of the notice
	RoomSend          = "send"           // Body Root Both → Seq
	RoomJoin          = "join"           // → UID of the member, Seq of the room's last message
	// the same, and Last, the number of the notice, if a private room has announced it
	RoomLeave   = "leave"
	RoomInvite  = "invite"  // Name → the same
	RoomRemove  = "remove"  // Name → the same
	RoomPromote = "promote" // Name → as for a join
	RoomDemote  = "demote"  // Name → the same
	RoomMembers = "members" // a read: → Names, an owner's with "@" before it
	// Name → Seq of the room's last message, which is a notice if anything has changed
	RoomRename     = "rename"
	RoomFreeName   = "free-name"     // the same, but without a notice
	RoomUnarchive  = "unarchive"     // → as for a rename
	RoomShare      = "share-history" // the same
	RoomHide       = "hide-history"  // the same
	RoomEdit       = "edit"          // Seq Body → Seq
	RoomUnsend     = "unsend"        // Seq → Seq
	RoomMarkRead   = "mark-read"     // Seq → Seq, the read mark
	RoomMarkUnread = "mark-unread"   // the same
	RoomMessages   = "messages"      // a read: After Limit → Rows First Last
	RoomSummary    = "summary"       // a read: → First Last Unread, and Seq, the read mark

	RoomThread         = "thread"          // a read: Root After Before Limit → Rows First Last More
	RoomWithoutReplies = "without-replies" // a read: After Before Limit → the same
	RoomReact          = "react"           // Seq Body, the emoji → Seq
	RoomUnreact        = "unreact"         // the same
	RoomPin            = "pin"             // Seq → Seq
	RoomUnpin          = "unpin"           // the same
	RoomFollow         = "follow"          // Root → Seq of the root
	RoomUnfollow       = "unfollow"        // the same
	RoomMarkThread     = "mark-thread"     // Root Seq → Seq, the thread's read mark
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

// The kinds of pushes about rooms and edits.
const (
	PushRoomMessage = "room-message"  // Room Seq From Body Edited
	PushRoomEdit    = "room-edit"     // the same; the message was edited or taken back
	PushEdit        = "edit"          // the same, in the direct conversation whose id is Room
	PushRoomCatchUp = "room-catch-up" // Room Seq ToSeq: these messages were deferred
	PushJoined      = "joined"        // Room Seq: the account is a member for the messages after Seq
	PushLeft        = "left"          // Room Seq: it left, or was removed, after message Seq
	PushUpgrade     = "upgrade"       // stands for any of these on a device that does not know rooms
)

// IsRead says whether a call only reads, and thus has no Dseq.
func (e *Event) IsRead() bool {
	return e.Op == OpHistory || e.Op == OpList || (e.Op == OpRoom && roomCall{verb: e.Kind}.reads())
}

func isRoomName(name string) bool { return strings.HasPrefix(name, "#") }

// roomCall holds the arguments that only an OpRoom has, and the placement of an OpSend.
type roomCall struct {
	verb   string // one of roomKinds; empty in other operations
	where  string // folded
	roomID uint64
	seq    uint64

	placement
	before uint64
	spelt  string // the name that it gives to a room or frees, in its normal form

	repeats bool
	source  *scheduled // of a delivery that the history does not record
	behind  *scheduled // the item of its family that goes first

	// These are for a send that stands for a delivery.
	later    bool
	unsigned bool              // its message has the author 0
	says     func(string) bool // which texts its message may have; nil: that of the call
}

func (c roomCall) is(verbs ...string) bool { return slices.Contains(verbs, c.verb) }
func (c roomCall) reads() bool             { return c.readsPage() || c.is(RoomSummary, RoomMembers) }
func (c roomCall) readsPage() bool         { return c.verb == RoomMessages || c.hasGaps() }
func (c roomCall) showsFirst() bool        { return c.readsPage() || c.verb == RoomSummary }
func (c roomCall) creates() bool           { return c.is(RoomCreate, RoomCreatePrivate) }
func (c roomCall) edits() bool             { return c.is(RoomEdit, RoomUnsend) }
func (c roomCall) marks() bool             { return c.is(RoomMarkRead, RoomMarkUnread) }
func (c roomCall) makesNotice() bool {
	return c.creates() || c.is(RoomTopic, RoomArchive, RoomCreateHook)
}
func (c roomCall) makesMessage() bool { return c.verb == RoomSend || c.makesNotice() }
func (c roomCall) namesMember() bool  { return c.is(RoomInvite, RoomRemove, RoomPromote, RoomDemote) }

// manages says that only an owner may do it, or an administrator while the room has no owner.
func (c roomCall) manages() bool {
	return c.is(RoomTopic, RoomArchive, RoomRemove, RoomPromote, RoomDemote, RoomCreateHook) || c.configures()
}

// mayHaveSaid says that o has made a message, or may have and no answer says so.
func (o *operation) mayHaveSaid() bool {
	mayHavePosted := (o.makesMessage() || o.mayNotify()) && o.code() == ""
	return mayHavePosted || o.announced() || (o.mayAnnounce() && o.unknown())
}

func (c roomCall) worksInDirect() bool {
	touchesMessage := c.edits() || c.attaches() || c.moderates()
	return touchesMessage || c.marks() || c.readsPage() || c.is(RoomSummary, RoomNotifyLevel)
}

func (c roomCall) namesPartner() bool {
	return c.worksInDirect() && c.roomID == 0 && !isRoomName(c.where) && !c.namesGroup()
}

// The refusals that only an OpRoom is judged by.
const (
	codeNoSuchRoom    = "E_NO_SUCH_ROOM"
	codeNoSuchMessage = "E_NO_SUCH_MESSAGE"
	codeNotAllowed    = "E_NOT_ALLOWED"
	codeRoomFull      = "E_ROOM_FULL"
	codeUnsent        = "E_UNSENT"
)

// models says whether the specification knows when this call is refused with a code.
func (c roomCall) models(code string) bool {
	switch code {
	case codeNoSuchRoom, codeNotAllowed, codeRoomFull, codeUnsent:
		return c.verb != ""
	case codeNoSuchMessage: // a history does not say what a send quotes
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
	to := normal(w.r.words.at(l.no[cTo]))
	call := roomCall{verb: w.r.words.at(l.no[cKind]), where: fold(to), roomID: l.Room, seq: l.Seq,
		before: l.Before, repeats: l.Repeats}
	switch {
	case call.creates():
		call.spelt = to
	case call.is(RoomRename, RoomFreeName):
		call.spelt = normal(w.r.words.at(l.no[cName]))
	case call.is(RoomSend, RoomThread, RoomSchedule) || call.follows():
		call.placement = placement{l.Root, l.Both && l.Root != 0}
	case call.verb == RoomTell && l.no[cBody] != 0:
		call.seq = toldID(w.r.words.at(l.no[cBody]))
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

// roomFacts are what the answers say about rooms, whatever their order.
type roomFacts struct {
	used   bool   // there is an OpRoom; else the specification keeps no rooms
	edited bool   // a message may have been edited or erased
	since  uint64 // from this time on the cluster surely had read marks
	teams  uint64 // and from this time on feature level 7

	erases  bool // a command may have erased in bulk, or set a retention
	expires bool // the latter
	warns   bool // the warningRoom may exist

	withoutDevice  bool                // there are webhooks, bots, imports, scheduled items or user groups
	imports        map[uint64]imported // by id
	importedDirect map[convID]uint64   // the last imported message of a direct conversation
	late           lateMessages

	guests []*operation // the commands that may have made guests

	private map[string]bool // names that a private room may have had
	renamed map[string]bool // names that a rename may have given

	names map[uint64]string // by id: a name that has led to the room or group
	// by id: what created the room, or sent the first message of the group or direct conversation
	began map[uint64]*operation
}

func newRoomFacts(ops []*operation) roomFacts {
	if !slices.ContainsFunc(ops, (*operation).needsRooms) {
		return roomFacts{}
	}
	f := roomFacts{
		used: true, since: forever, teams: forever,
		private: map[string]bool{}, renamed: map[string]bool{},
		names: map[uint64]string{}, began: map[uint64]*operation{},
		imports: map[uint64]imported{}, importedDirect: map[convID]uint64{},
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

// notePossible notes what an operation may have done. It was not refused, but it may have no answer.
func (f *roomFacts) notePossible(o *operation) {
	f.erases = f.erases || o.erasesInBulk()
	f.expires = f.expires || o.setsRetention()
	f.edited = f.edited || f.erases || o.rewrites()
	f.warns = f.warns || o.verb == RoomReport || o.isKind(AdminLink) // the provider may remove a linked account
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

// noteCertain notes what the answer to a successful operation proves.
func (f *roomFacts) noteCertain(o *operation) {
	if o.needsTeams() {
		f.teams = min(f.teams, o.ret)
	}
	beginsDirect := o.op == opSend && o.ans.Seq == 1 && o.pos() != 0
	if beginsDirect {
		f.began[o.pos()] = o
	}
	if o.op != opRoom || o.ans.Room == 0 {
		return
	}
	if o.hasGaps() && o.namesPartner() { // servers without rooms answer such a read too
		return
	}
	f.since = min(f.since, o.ret)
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

// rewrites says that a command changes the text of one message, or erases it.
func (c roomCall) rewrites() bool { return c.edits() || c.verb == RoomRemoveMessage }

func (o *operation) needsTeams() bool {
	concernsRemoval := o.moderates() || o.erasesInBulk()
	addsToMessage := o.replies() || o.attaches()
	usesNewRoomFeature := o.configures() || o.namesGroup() || o.announced() || o.verb == RoomNotifyLevel
	needsNewAccountKind := o.withoutDevice() || o.makesGuests()
	return concernsRemoval || addsToMessage || usesNewRoomFeature || needsNewAccountKind
}

// mayBeOlder says that feature level 7 may not have been in force for a call.
func (sp *spec) mayBeOlder(st *step) bool { return st.call <= sp.rooms.teams }

// missingRooms is missing for rooms. made holds the names that were signed up.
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

// A roomCensus lists the rooms and messages that the commands of a history explain.
type roomCensus struct {
	ev       *evidence
	made     map[string]bool   // the names that accounts may have got
	created  map[string]bool   // the names that rooms may have got
	messages map[uint64]uint64 // how many were sent, by id. 0 counts the unanswered, which may be in any room
}

func newRoomCensus(ev *evidence, made map[string]bool) *roomCensus {
	c := &roomCensus{ev: ev, made: made, created: map[string]bool{general: true}, messages: map[uint64]uint64{}}
	maps.Copy(c.created, ev.rooms.renamed)
	for o := range each(ev.ops, ev.scheduled.sends) {
		switch {
		case o.finishesImport():
			c.created[fold(o.spelt)] = true
			continue
		case !o.mayHaveSaid():
			continue
		case o.ok():
			c.messages[o.ans.Room]++
		default:
			c.messages[0]++
		}
		if o.creates() {
			c.created[o.where] = true
		}
	}
	return c
}

// exceedsSent says that too few messages were sent to explain number seq, in a room that may be older than the history.
func (c *roomCensus) exceedsSent(id, seq uint64) bool {
	return c.ev.rooms.began[id] == nil && seq > c.messages[id]+c.messages[0]
}

func (c *roomCensus) missingInCall(o *operation) string {
	if o.op != opRoom {
		return ""
	}
	findsRoom := isRoomName(o.where) && (o.ok() || o.code() == codeNameTaken || o.code() == codeNotMember)
	findsNewName := o.verb == RoomRename && o.code() == codeNameTaken
	refusedAsGuest := o.creates() && o.code() == codeNotAllowed && o.where != general
	switch {
	case findsRoom && !c.created[o.where]:
		return fmt.Sprintf("%s finds %s, which nobody created here", o.who(), quoted(o.where))
	case findsNewName && !c.created[fold(o.spelt)]:
		return fmt.Sprintf("%s finds %s, which nobody created here", o.who(), quoted(o.spelt))
	case refusedAsGuest && len(c.ev.rooms.guests) == 0:
		return fmt.Sprintf("%s is refused like a guest, and nobody here made one", o.who())
	case !o.ok():
	case o.namesItem() && len(c.ev.scheduled.named(o)) == 0:
		return fmt.Sprintf("%s %s, which nobody scheduled here", o.who(), o.deed())
	case c.meetsStranger(o):
		return fmt.Sprintf("%s %s, and meets an account that nobody signed up here", o.who(), o.deed())
	case c.ev.mayFollowSuspension(o):
		return fmt.Sprintf("%s %s as if its owner were suspended, and nobody here did that", o.who(), o.deed())
	case !o.namesPartner() && !o.concernsItem() && c.exceedsSent(o.ans.Room, max(o.ans.Seq, o.ans.Last)):
		return fmt.Sprintf("%s has more messages than were sent here", o.roomName())
	}
	return ""
}

// meetsStranger says that a call or its answer has a name that nobody signed up.
func (c *roomCensus) meetsStranger(o *operation) bool {
	stranger := func(name string) bool { return !c.made[fold(strings.TrimPrefix(name, "@"))] } // "@" marks an owner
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

// roomAnswerText puts an answer to o into words.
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
