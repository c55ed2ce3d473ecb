package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The kinds of OpRoom, with their arguments and results. A call names its conversation by To ("#ops") or by its id, Room. Every
// answer has the id. The last six kinds also work in a direct conversation, where To is the partner.
const (
	RoomCreate        = "create"         // Body, the topic → Seq of the notice
	RoomCreatePrivate = "create-private" // the same
	RoomTopic         = "topic"          // Body → Seq of the notice
	RoomArchive       = "archive"        // → Seq of the notice
	RoomSend          = "send"           // Body → Seq
	RoomJoin          = "join"           // → UID of the member, Seq of the room's last message
	RoomLeave         = "leave"          // the same, and Last, the number of the notice, if a private room has announced it
	RoomInvite        = "invite"         // Name → the same
	RoomRemove        = "remove"         // Name → the same
	RoomPromote       = "promote"        // Name → as for a join
	RoomDemote        = "demote"         // Name → the same
	RoomMembers       = "members"        // a read: → Names, an owner's with "@" before it
	RoomEdit          = "edit"           // Seq Body → Seq
	RoomUnsend        = "unsend"         // Seq → Seq
	RoomMarkRead      = "mark-read"      // Seq → Seq, the read mark
	RoomMarkUnread    = "mark-unread"    // the same
	RoomMessages      = "messages"       // a read: After Limit → Rows Last
	RoomSummary       = "summary"        // a read: → Last Unread, and Seq, the read mark
)

var roomKinds = []string{RoomCreate, RoomCreatePrivate, RoomTopic, RoomArchive, RoomSend, RoomJoin, RoomLeave, RoomInvite, RoomRemove,
	RoomPromote, RoomDemote, RoomMembers, RoomEdit, RoomUnsend, RoomMarkRead, RoomMarkUnread, RoomMessages, RoomSummary}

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
	return e.Op == OpHistory || e.Op == OpList || e.Op == OpRoom && roomCall{verb: e.Kind}.reads()
}

func isRoomName(name string) bool { return strings.HasPrefix(name, "#") }

// roomCall holds the arguments that only an OpRoom has.
type roomCall struct {
	verb   string // one of roomKinds; empty in other operations
	where  string // folded
	roomID uint64
	seq    uint64
}

func (c roomCall) is(verbs ...string) bool { return slices.Contains(verbs, c.verb) }
func (c roomCall) reads() bool             { return c.is(RoomMessages, RoomSummary, RoomMembers) }
func (c roomCall) creates() bool           { return c.is(RoomCreate, RoomCreatePrivate) }
func (c roomCall) edits() bool             { return c.is(RoomEdit, RoomUnsend) }
func (c roomCall) marks() bool             { return c.is(RoomMarkRead, RoomMarkUnread) }
func (c roomCall) makesNotice() bool       { return c.creates() || c.is(RoomTopic, RoomArchive) }
func (c roomCall) makesMessage() bool      { return c.verb == RoomSend || c.makesNotice() }
func (c roomCall) namesMember() bool       { return c.is(RoomInvite, RoomRemove, RoomPromote, RoomDemote) }

// manages says that only an owner may do it, or an administrator while the room has no owner.
func (c roomCall) manages() bool {
	return c.is(RoomTopic, RoomArchive, RoomRemove, RoomPromote, RoomDemote)
}

// mayHaveSaid says that o has made a message, or has no answer and may have.
func (o *operation) mayHaveSaid() bool {
	return o.makesMessage() && o.code() == "" || o.announced() || o.mayAnnounce() && o.unknown()
}

func (c roomCall) worksInDirect() bool {
	return c.edits() || c.marks() || c.is(RoomMessages, RoomSummary)
}

func (c roomCall) namesPartner() bool {
	return c.worksInDirect() && c.roomID == 0 && !isRoomName(c.where)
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
	case codeNoSuchMessage: // a history does not say what a send replies to
		return c.worksInDirect()
	}
	return false
}

func (w *recordWriter) roomCall(o *operation, l *line) {
	call := roomCall{w.r.words.at(l.no[cKind]), fold(w.r.words.at(l.no[cTo])), l.Room, l.Seq}
	o.callDetails, o.body = &callDetails{roomCall: call, After: l.After, Limit: l.Limit, in: w.r}, l.no[cBody]
	switch {
	case call.namesMember():
		o.user, o.key = l.no[cName], w.key(l.no[cName])
	case call.namesPartner():
		o.user, o.key = l.no[cTo], w.key(l.no[cTo])
	}
}

// roomFacts are what the answers say about rooms, whatever their order.
type roomFacts struct {
	used   bool   // there is an OpRoom; else the specification keeps no rooms and no blocks
	edited bool   // a message may have been edited
	since  uint64 // from this time on the cluster surely had read marks

	private map[string]bool // names that a private room may have had

	names map[uint64]string     // of rooms, by id
	began map[uint64]*operation // by id: what created the room, or sent the first message of the direct conversation
}

func newRoomFacts(ops []*operation) roomFacts {
	if !slices.ContainsFunc(ops, func(o *operation) bool { return o.op == opRoom || o.cleansRooms() }) {
		return roomFacts{}
	}
	f := roomFacts{used: true, since: forever, private: map[string]bool{}, names: map[uint64]string{}, began: map[uint64]*operation{}}
	for _, o := range ops {
		f.edited = f.edited || o.edits() && o.code() == ""
		if o.verb == RoomCreatePrivate && o.code() == "" {
			f.private[o.where] = true
		}
		switch {
		case !o.ok():
		case o.op == opSend && o.ans.Seq == 1 && o.pos() != 0:
			f.began[o.pos()] = o
		case o.op == opRoom:
			f.since = min(f.since, o.ret)
			if isRoomName(o.where) {
				f.names[o.ans.Room] = o.where
			}
			if o.creates() {
				f.began[o.ans.Room] = o
			}
		}
	}
	return f
}

// missingRooms is missing for rooms. made holds the names that were signed up.
func (ev *evidence) missingRooms(made map[string]bool) string {
	created, messages := map[string]bool{general: true}, map[uint64]uint64{} // by id; 0: unanswered
	for _, o := range ev.ops {
		switch {
		case !o.mayHaveSaid():
			continue
		case o.ok():
			messages[o.ans.Room]++
		default:
			messages[0]++
		}
		created[o.where] = created[o.where] || o.creates()
	}
	beyond := func(id, seq uint64) bool { return ev.rooms.began[id] == nil && seq > messages[id]+messages[0] }
	stranger := func(name string) bool { return !made[fold(strings.TrimPrefix(name, "@"))] }
	for _, o := range ev.ops {
		switch {
		case o.op != opRoom:
		case isRoomName(o.where) && !created[o.where] && (o.ok() || o.code() == codeNameTaken || o.code() == codeNotMember):
			return fmt.Sprintf("%s finds %s, which nobody created here", o.who(), quoted(o.where))
		case !o.ok():
		case o.key != nobody && stranger(o.userName()), slices.ContainsFunc(o.ans.Names, stranger):
			return fmt.Sprintf("%s %s, and meets an account that nobody signed up here", o.who(), o.deed())
		case !o.namesPartner() && beyond(o.ans.Room, max(o.ans.Seq, o.ans.Last)):
			return fmt.Sprintf("%s has more messages than were sent here", o.roomName())
		}
	}
	for _, f := range ev.feeds {
		for e := range f.pushes() {
			if e.variant == pushRoom && e.Kind != PushEdit && beyond(e.Room, max(e.Seq, e.ToSeq)) {
				return fmt.Sprintf("%s has more messages than were sent here", ev.roomName(e.Room))
			}
		}
	}
	return ""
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
	case o.namesPartner():
		return "the conversation with " + quoted(o.where)
	}
	return quoted(o.where)
}

func (o *operation) roomDeed() string {
	text := cmp.Or(map[string]string{
		RoomCreatePrivate: "creates ROOM, private", RoomTopic: "sets the topic of ROOM", RoomSend: "sends BODY to ROOM",
		RoomInvite: "invites NAME to ROOM", RoomRemove: "removes NAME from ROOM",
		RoomPromote: "promotes NAME in ROOM", RoomDemote: "demotes NAME in ROOM", RoomMembers: "lists the members of ROOM",
		RoomEdit: "changes message SEQ of ROOM to BODY", RoomUnsend: "takes back message SEQ of ROOM",
		RoomMarkRead: "marks ROOM as read up to SEQ", RoomMarkUnread: "marks ROOM as unread after SEQ",
		roomRaise:    "finds feature level 7 in force in ROOM",
		RoomMessages: "reads ROOM after AFTER", RoomSummary: "counts the unread of ROOM",
	}[o.verb], o.verb+"s ROOM")
	return strings.NewReplacer("ROOM", o.roomName(), "NAME", quoted(o.userName()), "BODY", quoted(o.text()),
		"SEQ", fmt.Sprint(o.seq), "AFTER", fmt.Sprint(o.After)).Replace(text)
}

// roomAnswerText puts an answer to o into words.
func (o *operation) roomAnswerText(e Event) string {
	text := fmt.Sprintf("seq %d", e.Seq)
	switch {
	case o.verb == RoomMessages:
		text = fmt.Sprintf("%s last %d", rowsText(e.Rows), e.Last)
	case o.verb == RoomSummary:
		text = fmt.Sprintf("mark %d, %d unread of %d", e.Seq, e.Unread, e.Last)
	case o.verb == RoomMembers:
		text = some(e.Names)
	case o.marks():
		text = fmt.Sprintf("mark %d", e.Seq)
	case e.UID != 0 && o.mayAnnounce() && e.Last != 0:
		text = fmt.Sprintf("uid %d after message %d, notice %d", e.UID, e.Seq, e.Last)
	case e.UID != 0:
		text = fmt.Sprintf("uid %d after message %d", e.UID, e.Seq)
	}
	if e.Room == 0 {
		return text
	}
	return fmt.Sprintf("%s (id %d)", text, e.Room)
}
