package linearizability

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file models scheduled messages and reminders, which it calls items. A call adds an item to the state, and a
// delivery turns the item into a message under the rules that apply to a send at that moment. The model has no dates,
// so it never requires a delivery, and a failed or held item looks the same as a pending one. deliveries.go infers the
// deliveries that a history does not record.

// Kinds of OpRoom for items: scheduled messages, reminders and status expirations. Each comment lists the fields of the
// call and, after the arrow, the fields of the response. The first four kinds create an item and return its ID in Seq.
// The others identify the item by Seq.
const (
	// RoomSchedule schedules a message. Its fields To, Room, Body, Root and Both are those of a send to a room or a DM.
	RoomSchedule = "schedule"
	// RoomRemind sets a reminder for a conversation, with To, Room, Body and Repeats. If Seq is set, it replaces that
	// reminder.
	RoomRemind = "remind"
	// RoomRemindMe sets a personal reminder, with Body and Repeats, and optionally the Seq of the message that it is
	// about.
	RoomRemindMe  = "remind-me"
	RoomEndStatus = "end-status" // a status expiration, which posts no message

	RoomChangeText = "change-text" // replaces the text: Seq Body → Seq
	RoomChangeTime = "change-time" // changes the due time: Seq Repeats → Seq
	RoomChangeBoth = "change-both" // changes the text and the due time: Seq Body Repeats → Seq
	RoomCancel     = "cancel"      // Seq → Seq; with To, that room's manager cancels a recurring reminder
	RoomPutOff     = "put-off"     // snoozes a reminder: Seq → Seq
	RoomDone       = "done"        // marks a reminder as done: Seq → Seq
	RoomSendNow    = "send-now"    // delivers immediately: Seq → Room Seq of the message

	// RoomDeliver is the delivery of an item. The servers perform it automatically, under the device name Operator. The
	// call has Seq, Conv (for a DM), Body (the message's text) and After (the due date). The response has the message's
	// Room and Seq. Repeats is set if a clock jump rewound the reminder since its last delivery.
	RoomDeliver = "deliver"
	// RoomTell is the notice that an item was late, failed or is held. Like RoomDeliver, it is performed by the servers
	// and has the same response. The call has Conv and Body. If Name is set, it is instead any other notice for that
	// account, which can appear only in a history that was recorded with access to the log.
	RoomTell = "tell"
)

const (
	codeGone        = "E_GONE"
	codeBadSchedule = "E_BAD_SCHEDULE"

	reminderPrefix = "Reminder: "
	aboutPrefix    = "Reminder about "
	noticePrefix   = "Scheduled "

	// minDailyPeriodSec is the shortest interval between two occurrences of a daily reminder. A daylight saving change
	// shortens a day by up to two hours.
	minDailyPeriodSec = 22 * 60 * 60
)

func (c roomCall) makesItem() bool {
	return c.is(RoomSchedule, RoomRemind, RoomRemindMe, RoomEndStatus)
}
func (c roomCall) changesText() bool { return c.is(RoomChangeText, RoomChangeBoth) }
func (c roomCall) changesTime() bool { return c.is(RoomChangeTime, RoomChangeBoth) }
func (c roomCall) byServers() bool   { return c.is(RoomDeliver, RoomTell) }
func (c roomCall) delivers() bool    { return c.byServers() || c.verb == RoomSendNow }

// cancelsForRoom reports whether the caller cancels a recurring reminder as a manager of its room. The model trusts
// rejections of such a call.
func (c roomCall) cancelsForRoom() bool { return c.verb == RoomCancel && c.where != "" }

// isStandaloneNotice reports whether the operation is a system notice to a user that is not about a scheduled message
// or reminder.
func (o *operation) isStandaloneNotice() bool { return o.verb == RoomTell && o.user != 0 }

// namesItem reports whether the call is a user's command on an existing scheduled message or reminder.
func (c roomCall) namesItem() bool {
	return c.changesText() || c.changesTime() || c.is(RoomCancel, RoomPutOff, RoomDone, RoomSendNow)
}

func (c roomCall) concernsItem() bool {
	return c.verb != "" && (c.makesItem() || c.namesItem() || c.byServers())
}

// schedulesDirect reports whether the call schedules a message or reminder for the DM with the account that it names.
func (c roomCall) schedulesDirect() bool {
	return c.is(RoomSchedule, RoomRemind) && !isRoomName(c.where) && !c.namesGroup()
}

// isDeliveredAs reports whether the scheduled message or reminder that this operation creates would be delivered as
// message if it had the given text.
func (o *operation) isDeliveredAs(message, text string) bool {
	if o.in.scheduled.renamesGroups {
		message = withoutNames(message)
		text = withoutNames(text)
	}
	switch {
	case o.verb == RoomSchedule:
		return message == text
	case o.verb == RoomEndStatus:
		return false
	case o.verb == RoomRemind || o.seq == 0:
		rest, found := strings.CutPrefix(message, reminderPrefix)
		return found && rest == text
	}
	about, found := strings.CutPrefix(message, aboutPrefix)
	about, shown, _ := strings.Cut(about, ": ")
	namesMessage := strings.HasPrefix(about, fmt.Sprintf("message %d ", o.seq)) ||
		strings.HasPrefix(about, "a message ")
	return found && namesMessage && shown == text
}

// withoutNames strips the names from the mentions in a text, because renaming a user group also updates the text of
// pending items.
func withoutNames(text string) string { return mentionPattern.ReplaceAllString(text, "@") }

var mentionPattern = regexp.MustCompile(`(@[\w.-]+( [._-]+)* ?)+`)

// item is the model's state for one scheduled message, reminder or status expiration. Steps modify a copy and store it
// with setItem.
type item struct {
	createdBy *operation
	no        int32  // index into state.items
	id        uint64 // 0 until a response reveals it
	author    int32
	key       int32 // name key of the DM's recipient
	room      int32 // nobody for a DM, or for a group DM that had no messages yet
	// recipients lists the accounts that the recipients' names resolved to when the message was scheduled. It is used
	// only if there is no room.
	recipients string
	text       uint32

	stage          itemStage
	repeats        bool
	noticeMayBeDue bool
	// mayHaveEnded is set if the scheduled message or reminder may be gone although no response showed it. An example
	// is a recurring reminder that a command ended after it had failed.
	mayHaveEnded bool

	scheduledBy *operation // the operation that last set the due time
	sent        uint64     // number of deliveries since the due time was set
	lastDue     uint64     // due date of the last of those deliveries, if recorded
}

type itemStage uint8

const (
	waiting  itemStage = iota
	reminded           // a personal reminder that was delivered and can be snoozed
	gone
)

func (it *item) hash() key {
	if it == nil {
		return key{}
	}
	flags := uint64(it.stage)<<3 | uint64(bit(it.repeats)<<2|bit(it.noticeMayBeDue)<<1|bit(it.mayHaveEnded))
	k := cellKey(itemCell, it.no).with(it.id).with(uint64(it.author)<<32 | uint64(uint32(it.room))).
		with(uint64(it.text)<<8 | flags)
	for _, c := range []byte(it.recipients) {
		k = k.with(uint64(c))
	}
	return k.with(it.scheduledBy.ID).with(it.sent).with(it.lastDue)
}

func (s *state) setItem(no int32, it *item) {
	s.items = own(s, itemCell, s.items)
	for int(no) >= len(s.items) {
		s.items = append(s.items, nil)
	}
	s.note(change{cell: itemCell, at: no, item: s.items[no]})
	s.hash = s.hash.xor(s.items[no].hash()).xor(it.hash())
	s.items[no] = it
}

func (it *item) repeatsInRoom() bool { return it.repeats && it.room != nobody }

// setTime records that the step gave the scheduled message or reminder a new due time, which makes it pending again.
func (it *item) setTime(st *step) {
	it.stage = waiting
	it.noticeMayBeDue = true
	it.mayHaveEnded = false
	it.scheduledBy = st.operation
	it.sent = 0
	it.lastDue = 0
}

// findItem returns a copy of the scheduled message or reminder that a step refers to. If none is known to have that ID,
// it may return one whose ID no response has revealed.
func (sp *spec) findItem(s *state, st *step) (it item, found bool) {
	if known := cmp.Or(st.source, st.in.scheduled.byID[st.seq]); known != nil {
		if stored := sp.storedItem(s, known); stored != nil {
			return *stored, true
		}
		return item{}, false
	}
	var unknown []*item
	for _, other := range s.items {
		switch {
		case other == nil || other.createdBy.ok():
		case other.id == st.seq:
			return *other, true
		case other.id == 0 && (st.byServers() || st.cancelsForRoom() || other.author == s.devices[st.dev].account):
			unknown = append(unknown, other)
		}
	}
	if len(unknown) == 0 || st.code() == codeGone {
		return item{}, false
	}
	if len(unknown) > 1 {
		sp.imprecise = true
		sp.guessedID = true
	}
	it = *unknown[0]
	it.id = st.seq
	return it, true
}

// storedItem returns the model's state for a scheduled message or reminder, or nil if it has not been created yet.
func (sp *spec) storedItem(s *state, c *scheduled) *item {
	if no, made := sp.itemNos[c.ID]; made && int(no) < len(s.items) {
		return s.items[no]
	}
	return nil
}

// overtakesPredecessor reports whether an earlier, indistinguishable scheduled message could still perform this
// delivery, in which case the search need not try the step.
func (sp *spec) overtakesPredecessor(s *state, st *step) bool {
	if st.predecessor == nil {
		return false
	}
	first := sp.storedItem(s, st.predecessor)
	if st.verb == RoomTell {
		return first != nil && first.noticeMayBeDue
	}
	return first != nil && first.stage == waiting
}

// handleItem applies a call that creates, changes or delivers a scheduled message or reminder.
func (sp *spec) handleItem(s *state, st *step) outcome {
	if st.makesItem() {
		return sp.schedule(s, st)
	}
	if st.isStandaloneNotice() {
		return sp.postStandaloneNotice(s, st)
	}
	it, found := sp.findItem(s, st)
	mayAct := st.byServers() || it.author == s.devices[st.dev].account || (st.cancelsForRoom() && it.repeatsInRoom())
	if !found || sp.overtakesPredecessor(s, st) || !mayAct {
		return outcome{code: codeGone}
	}
	out := sp.itemOutcome(s, st, st.seq)
	switch {
	case st.verb == RoomTell:
		out = sp.postItemNotice(s, st, &it)
	case it.stage == gone, it.stage == reminded && !st.is(RoomPutOff, RoomDone), it.mayHaveEnded && st.code() == codeGone:
		out.code = codeGone
	case st.delivers():
		out = sp.deliver(s, st, &it)
	default:
		out.code = it.change(st)
	}
	if out.code == "" {
		s.setItem(it.no, &it)
	}
	return out
}

// itemOutcome returns the outcome of a command on a scheduled message or reminder that posts no message.
func (sp *spec) itemOutcome(s *state, st *step, id uint64) outcome {
	return outcome{room: &roomStep{sp: sp, s: s, st: st, seq: id, concerned: nobody}}
}

// schedule creates a scheduled message or reminder, provided that its message could be sent now.
func (sp *spec) schedule(s *state, st *step) outcome {
	it := item{createdBy: st.operation, id: st.at, author: s.devices[st.dev].account, key: st.key, room: nobody,
		text: st.body, repeats: st.repeats}
	it.setTime(st)
	it.mayHaveEnded = st.verb == RoomEndStatus // a profile change cancels a status expiration
	if st.ok() && st.at == 0 {
		it.id = st.ans.Seq
	}
	switch {
	case st.ok() && st.in.scheduled.byID[st.ans.Seq].ID != st.ID:
		return outcome{code: "an id of its own"}
	case st.is(RoomSchedule, RoomRemind):
		trial := s.clone()
		trial.journal = nil
		out := sp.sendOnBehalfOf(trial, st.asSend(st.operation, st.key), it.author)
		if out.code != "" {
			return outcome{code: out.code}
		}
		if out.room != nil && s.room(out.room.room.no) != nil {
			it.room = out.room.room.no
		} else {
			it.recipients = sp.accountsNamed(s, st.where)
		}
	case st.code() != "": // rejected because of its text or the message that it refers to
		return outcome{code: st.code()}
	default:
		it.key = sp.signups[it.author].key
	}
	if st.verb == RoomRemind && st.seq != 0 && !sp.replaceItem(s, st) {
		return outcome{code: codeGone}
	}
	if _, numbered := sp.itemNos[st.ID]; !numbered {
		sp.itemNos[st.ID] = int32(len(sp.itemNos))
	}
	it.no = sp.itemNos[st.ID]
	s.setItem(it.no, &it)
	return sp.itemOutcome(s, st, it.id)
}

// replaceItem ends the reminder that a step replaces, and reports whether that is allowed. A reminder whose ID no
// response has revealed is left in place.
func (sp *spec) replaceItem(s *state, st *step) bool {
	known := st.in.scheduled.byID[st.seq]
	if known == nil {
		return true
	}
	stored := sp.storedItem(s, known)
	if stored == nil || stored.stage == gone || !stored.repeatsInRoom() {
		return false
	}
	old := *stored
	old.stage = gone
	s.setItem(old.no, &old)
	return true
}

// accountsNamed resolves a comma-separated list of names, and returns the accounts formatted as a string for
// comparison.
func (sp *spec) accountsNamed(s *state, names string) string {
	var list []int32
	for name := range strings.SplitSeq(names, ",") {
		if key, known := slices.BinarySearch(sp.keys, name); known {
			list = append(list, s.names[key])
		}
	}
	return fmt.Sprint(list)
}

// change applies a user's command that changes or cancels a scheduled message or reminder without posting it, and
// returns an error code or "".
func (it *item) change(st *step) (code string) {
	isOwn := it.createdBy.verb == RoomRemindMe
	switch {
	case st.verb == RoomPutOff && !isOwn, st.verb == RoomDone && !isOwn && !it.repeats:
		return codeBadSchedule
	case st.verb == RoomDone && it.repeats:
		it.mayHaveEnded = true
	case st.is(RoomDone, RoomCancel):
		it.stage = gone
		it.noticeMayBeDue = false
	case st.verb == RoomPutOff:
		it.setTime(st)
	case st.changesTime():
		it.setTime(st)
		it.repeats = st.repeats
		it.mayHaveEnded = it.createdBy.verb == RoomEndStatus
	}
	if st.changesText() {
		it.text = st.body
	}
	return ""
}

// deliver posts a pending scheduled message or reminder, under the rules for an ordinary send.
func (sp *spec) deliver(s *state, st *step, it *item) outcome {
	made := it.createdBy
	text := st.in.words.at(it.text)
	if code := sp.deliveryRejection(s, st, it); code != "" {
		return outcome{code: code}
	}
	send := st.asSend(made, it.key)
	if st.body == 0 {
		send.body = it.text
		send.says = func(message string) bool { return made.isDeliveredAs(message, text) }
	}
	if it.room != nobody {
		send.where = s.room(it.room).name
		send.roomID = 0
	}
	out := sp.sendOnBehalfOf(s, send, it.author)
	switch {
	case it.repeats && st.verb == RoomSendNow:
		it.mayHaveEnded = it.mayHaveEnded || made.verb == RoomRemindMe
	case it.repeats:
		it.sent++
		it.lastDue = st.After
	case made.verb == RoomRemindMe:
		it.stage = reminded
	default:
		it.stage = gone
	}
	it.noticeMayBeDue = it.noticeMayBeDue && (it.repeats || st.byServers())
	return out
}

// deliveryRejection returns the reason why a scheduled message or reminder can't be delivered, in addition to the rules
// for a send, or "". Reasons that are not error codes never match a recorded response.
func (sp *spec) deliveryRejection(s *state, st *step, it *item) string {
	writer := s.accounts[it.author]
	mayWrite := writer.life == alive && !writer.suspended && (writer.token != 0 || !sp.isBot(it.author))
	switch {
	case it.createdBy.verb == RoomEndStatus:
		return codeBadSchedule
	case st.byServers() && !mayWrite:
		return codeSuspended
	case st.byServers() && st.body != 0 && !it.createdBy.isDeliveredAs(st.text(), st.in.words.at(it.text)):
		return "the text " + quoted(st.in.words.at(it.text))
	case st.byServers() && it.sent > 0 && !it.mayBeDueAgain(st):
		return "nothing before the next occurrence"
	case it.room != nobody && !s.room(it.room).isActive(s):
		return codeNoSuchRoom
	case it.recipients != "" && it.recipients != sp.accountsNamed(s, it.createdBy.where):
		return codeNoSuchUser
	}
	return ""
}

// mayBeDueAgain reports whether a recurring item may have reached its next occurrence, according to the recorded due
// dates or else the recorder's clock.
func (it *item) mayBeDueAgain(st *step) bool {
	if st.After != 0 {
		return st.After > it.lastDue || st.repeats
	}
	return st.in.mayHavePassed(it.sent*minDailyPeriodSec, instant{t: it.scheduledBy.call}, instant{t: st.ret})
}

// postItemNotice posts the notice that a scheduled message was late, failed or is held to its author's DM with
// themselves.
func (sp *spec) postItemNotice(s *state, st *step, it *item) outcome {
	if !it.noticeMayBeDue || s.accounts[it.author].life != alive {
		return outcome{code: "no notice"}
	}
	it.noticeMayBeDue = it.repeats
	send := st.asSend(it.createdBy, sp.signups[it.author].key)
	if st.body == 0 {
		send.says = isNoticeText
	}
	return sp.sendOnBehalfOf(s, send, it.author)
}

func (sp *spec) postStandaloneNotice(s *state, st *step) outcome {
	reader := s.names[st.key]
	if reader == nobody {
		return outcome{code: "no notice"}
	}
	return sp.sendOnBehalfOf(s, st.asSend(st.operation, st.key), reader)
}

func isNoticeText(message string) bool { return strings.HasPrefix(message, noticePrefix) }

// asSend returns the ordinary send that is equivalent to this scheduled delivery, with the same times and outcome. The
// destination comes from made, the call that scheduled the message.
func (o *operation) asSend(made *operation) *operation {
	send := *o
	send.callDetails = &callDetails{Pos: o.Pos, in: o.in}
	send.op = opSend
	send.device = made.device
	send.user = made.user
	send.key = made.key
	send.posted = false
	send.later = true
	if o.verb == RoomTell || made.verb == RoomRemindMe {
		send.unsigned = true
		return &send
	}
	send.placement = made.placement
	if !made.schedulesDirect() {
		send.op = opRoom
		send.verb = RoomSend
		send.where = made.where
		send.roomID = made.roomID
	}
	return &send
}

// asSend returns the send that the step represents, like operation.asSend. key is the name key of the recipient, if
// there is one.
func (st *step) asSend(made *operation, key int32) *step {
	return &step{operation: st.operation.asSend(made), at: st.at, dev: st.dev, key: key, optional: st.optional}
}

// sendOnBehalfOf applies a send on behalf of the account writer. For the duration of the send, the step's device
// belongs to that account.
func (sp *spec) sendOnBehalfOf(s *state, send *step, writer int32) outcome {
	if d := s.devices[send.dev]; d.account != writer {
		s.setDevice(send.dev, device{account: writer})
		defer s.setDevice(send.dev, d)
	}
	if send.op == opRoom {
		return sp.inRoom(s, send)
	}
	return sp.send(s, send)
}

// itemFits reports whether the model's outcome for a call about a scheduled message or reminder matches the recorded
// response.
func (sp *spec) itemFits(s *state, st *step, out outcome) bool {
	ans := &st.ans
	if out.last != nil {
		isThere := len(st.Conv) == 0 || sp.isConv(s, out.author, out.account, st.Conv)
		return isThere && ans.Seq == out.last.count() &&
			(ans.Room == 0 || sp.bindID(s, sp.direct(s, out.author, out.account), ans.Room))
	}
	return ans.Seq == out.room.seq && (!st.delivers() || sp.bindID(s, out.room.room, ans.Room))
}

// itemAnswer converts the model's outcome for a call about a scheduled message or reminder to a history event.
func (out outcome) itemAnswer() Event {
	if out.last != nil {
		return Event{Seq: out.last.count()}
	}
	return Event{Room: out.room.room.id, Seq: out.room.seq}
}

// itemDeed describes a call about a scheduled message or reminder for failure reports.
func (o *operation) itemDeed() string {
	text := map[string]string{
		RoomSchedule: "schedules BODY for TO" + o.inThread(), RoomRemind: "sets the reminder BODY for TO",
		RoomRemindMe: "sets the reminder BODY", RoomEndStatus: "sets a status that ends",
		RoomChangeText: "changes ITEM to BODY", RoomChangeTime: "gives ITEM another time",
		RoomChangeBoth: "changes ITEM to BODY, at another time",
		RoomCancel:     "cancels ITEM", RoomPutOff: "puts off ITEM", RoomDone: "marks ITEM as done",
		RoomSendNow: "sends ITEM now",
		RoomDeliver: "delivers ITEM", RoomTell: "tells the writer of ITEM",
	}[o.verb]
	if o.verb == RoomDeliver && o.body != 0 {
		text += " as BODY"
	}
	return strings.NewReplacer("ITEM", fmt.Sprint("scheduled item ", o.seq), "BODY", quoted(o.text()), "TO",
		quoted(o.where)).Replace(text)
}
