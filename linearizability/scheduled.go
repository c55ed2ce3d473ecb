package linearizability

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The specification of scheduled messages and reminders. A call leaves an item in the state, and a delivery turns it
// into a message, by the rules of a send at that moment. The specification has no dates. So it demands no delivery, and
// an item that has failed or is held looks like one that waits. deliveries.go finds the deliveries that a history does
// not record.

// The kinds of OpRoom for items: scheduled messages, reminders and the ends of statuses. Each is followed by the fields
// of its call, and after → by those of its answer. The first four make an item, and are answered with its id in Seq.
// The others name it in Seq.
const (
	RoomSchedule  = "schedule"   // To Room Body Root Both, as for a send to anybody
	RoomRemind    = "remind"     // To Room Body Repeats. With Seq it takes over that reminder, which ends
	RoomRemindMe  = "remind-me"  // Body Repeats, and Seq, the number of the message that it is about, if any
	RoomEndStatus = "end-status" // an item that makes no message

	RoomChangeText = "change-text" // Seq Body → Seq
	RoomChangeTime = "change-time" // Seq Repeats → Seq
	RoomChangeBoth = "change-both" // Seq Body Repeats → Seq
	RoomCancel     = "cancel"      // Seq → Seq. With To, a manager of that room cancels a repeating reminder
	RoomPutOff     = "put-off"     // Seq → Seq
	RoomDone       = "done"        // the same
	RoomSendNow    = "send-now"    // Seq → Room Seq of the message

	// The servers do these two by themselves, under the name Operator. Conv names a direct conversation.
	// Seq Conv Body, the message's text, and After, the date at which it was due → Room Seq of the message.
	// Repeats says that the reminder was rewound since its last delivery, because the clocks had jumped.
	RoomDeliver = "deliver"
	// Conv Body → the same. It is the notice about an item that was late, has failed or is held. With Name it is any
	// other notice for that account, which only a history that sees the log can contain.
	RoomTell = "tell"
)

const (
	codeGone        = "E_GONE"
	codeBadSchedule = "E_BAD_SCHEDULE"

	reminderPrefix = "Reminder: "
	aboutPrefix    = "Reminder about "
	noticePrefix   = "Scheduled "

	// leastPeriodSec lies between two occurrences of a daily reminder. Summer time takes up to two hours off a day.
	leastPeriodSec = 22 * 60 * 60
)

func (c roomCall) makesItem() bool {
	return c.is(RoomSchedule, RoomRemind, RoomRemindMe, RoomEndStatus)
}
func (c roomCall) changesText() bool { return c.is(RoomChangeText, RoomChangeBoth) }
func (c roomCall) changesTime() bool { return c.is(RoomChangeTime, RoomChangeBoth) }
func (c roomCall) byServers() bool   { return c.is(RoomDeliver, RoomTell) }
func (c roomCall) delivers() bool    { return c.byServers() || c.verb == RoomSendNow }

// cancelsForRoom says that the caller acts as a manager of the item's room. The specification believes its refusals.
func (c roomCall) cancelsForRoom() bool { return c.verb == RoomCancel && c.where != "" }

// tellsNews says that o is a notice that needs no item.
func (o *operation) tellsNews() bool { return o.verb == RoomTell && o.user != 0 }

// namesItem says that a writer's command is about an item that it has made.
func (c roomCall) namesItem() bool {
	return c.changesText() || c.changesTime() || c.is(RoomCancel, RoomPutOff, RoomDone, RoomSendNow)
}

func (c roomCall) concernsItem() bool {
	return c.verb != "" && (c.makesItem() || c.namesItem() || c.byServers())
}

// schedulesDirect says that a call makes an item for a direct conversation with the account that it names.
func (c roomCall) schedulesDirect() bool {
	return c.is(RoomSchedule, RoomRemind) && !isRoomName(c.where) && !c.namesGroup()
}

// isDeliveredAs says whether the item that o makes becomes this message, if the item has that text.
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

// withoutNames removes the mentions from a text, because an item's text follows a renamed user group.
func withoutNames(text string) string { return mentionPattern.ReplaceAllString(text, "@") }

var mentionPattern = regexp.MustCompile(`(@[\w.-]+( [._-]+)* ?)+`)

// An item is a cell of the state. Steps change a copy, and store it with setItem.
type item struct {
	made   *operation
	no     int32  // its place in state.items
	id     uint64 // 0 while no answer has shown it
	writer int32
	key    int32  // of the partner's name
	room   int32  // nobody for a direct conversation, and for a group that had no message yet
	people string // the accounts that its names stood for, if it has no room
	text   uint32

	stage   stage
	repeats bool
	untold  bool // a notice may be due
	doubted bool // it repeats, but a command may have ended it after it had failed

	timed   *operation // what gave it its time
	sent    uint64     // deliveries since then
	lastDue uint64     // of those, if the history says so
}

type stage uint8

const (
	waiting  stage = iota
	reminded       // an own reminder that was sent, and can be put off
	gone
)

func (it *item) hash() key {
	if it == nil {
		return key{}
	}
	flags := uint64(it.stage)<<3 | uint64(bit(it.repeats)<<2|bit(it.untold)<<1|bit(it.doubted))
	k := cellKey(itemCell, it.no).with(it.id).with(uint64(it.writer)<<32 | uint64(uint32(it.room))).
		with(uint64(it.text)<<8 | flags)
	for _, c := range []byte(it.people) {
		k = k.with(uint64(c))
	}
	return k.with(it.timed.ID).with(it.sent).with(it.lastDue)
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

// setTime makes an item wait again.
func (it *item) setTime(st *step) {
	it.stage = waiting
	it.untold = true
	it.doubted = false
	it.timed = st.operation
	it.sent = 0
	it.lastDue = 0
}

// findItem gives a copy of the item that a step names. If none is known to have that id, it may be one whose id no
// answer has shown.
func (sp *spec) findItem(s *state, st *step) (it item, found bool) {
	if known := cmp.Or(st.source, st.in.scheduled.byID[st.seq]); known != nil {
		if stored := sp.stored(s, known); stored != nil {
			return *stored, true
		}
		return item{}, false
	}
	var unknown []*item
	for _, other := range s.items {
		switch {
		case other == nil || other.made.ok():
		case other.id == st.seq:
			return *other, true
		case other.id == 0 && (st.byServers() || st.cancelsForRoom() || other.writer == s.devices[st.dev].account):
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

// stored is the cell of an item, or nil if it is not made yet.
func (sp *spec) stored(s *state, c *scheduled) *item {
	if no, made := sp.itemNos[c.ID]; made && int(no) < len(s.items) {
		return s.items[no]
	}
	return nil
}

// overtakes says that an earlier item of its family could do what a step does.
func (sp *spec) overtakes(s *state, st *step) bool {
	if st.behind == nil {
		return false
	}
	first := sp.stored(s, st.behind)
	if st.verb == RoomTell {
		return first != nil && first.untold
	}
	return first != nil && first.stage == waiting
}

// handleItem executes a call that concernsItem.
func (sp *spec) handleItem(s *state, st *step) outcome {
	if st.makesItem() {
		return sp.schedule(s, st)
	}
	if st.tellsNews() {
		return sp.tellNews(s, st)
	}
	it, found := sp.findItem(s, st)
	mayAct := st.byServers() || it.writer == s.devices[st.dev].account || (st.cancelsForRoom() && it.repeatsInRoom())
	if !found || sp.overtakes(s, st) || !mayAct {
		return outcome{code: codeGone}
	}
	out := sp.itemOutcome(s, st, st.seq)
	switch {
	case st.verb == RoomTell:
		out = sp.tell(s, st, &it)
	case it.stage == gone, it.stage == reminded && !st.is(RoomPutOff, RoomDone), it.doubted && st.code() == codeGone:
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

// itemOutcome is the outcome of a command that makes no message.
func (sp *spec) itemOutcome(s *state, st *step, id uint64) outcome {
	return outcome{room: &roomStep{sp: sp, s: s, st: st, seq: id, concerned: nobody}}
}

// schedule makes an item, if its message could be sent now.
func (sp *spec) schedule(s *state, st *step) outcome {
	it := item{made: st.operation, id: st.at, writer: s.devices[st.dev].account, key: st.key, room: nobody,
		text: st.body, repeats: st.repeats}
	it.setTime(st)
	it.doubted = st.verb == RoomEndStatus // a change of the profile ends it
	if st.ok() && st.at == 0 {
		it.id = st.ans.Seq
	}
	switch {
	case st.ok() && st.in.scheduled.byID[st.ans.Seq].ID != st.ID:
		return outcome{code: "an id of its own"}
	case st.is(RoomSchedule, RoomRemind):
		trial := s.clone()
		trial.journal = nil
		out := sp.sendAs(trial, st.asSend(st.operation, st.key), it.writer)
		if out.code != "" {
			return outcome{code: out.code}
		}
		if out.room != nil && s.room(out.room.room.no) != nil {
			it.room = out.room.room.no
		} else {
			it.people = sp.accountsNamed(s, st.where)
		}
	case st.code() != "": // for its text, or for the message that it is about
		return outcome{code: st.code()}
	default:
		it.key = sp.signups[it.writer].key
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

// replaceItem ends the reminder that a step takes over, if that is possible. One whose id no answer has shown stays.
func (sp *spec) replaceItem(s *state, st *step) bool {
	known := st.in.scheduled.byID[st.seq]
	if known == nil {
		return true
	}
	stored := sp.stored(s, known)
	if stored == nil || stored.stage == gone || !stored.repeatsInRoom() {
		return false
	}
	old := *stored
	old.stage = gone
	s.setItem(old.no, &old)
	return true
}

// accountsNamed spells the accounts that have some names now.
func (sp *spec) accountsNamed(s *state, names string) string {
	var list []int32
	for name := range strings.SplitSeq(names, ",") {
		if key, known := slices.BinarySearch(sp.keys, name); known {
			list = append(list, s.names[key])
		}
	}
	return fmt.Sprint(list)
}

// change executes a writer's command that makes no message.
func (it *item) change(st *step) (code string) {
	isOwn := it.made.verb == RoomRemindMe
	switch {
	case st.verb == RoomPutOff && !isOwn, st.verb == RoomDone && !isOwn && !it.repeats:
		return codeBadSchedule
	case st.verb == RoomDone && it.repeats:
		it.doubted = true
	case st.is(RoomDone, RoomCancel):
		it.stage = gone
		it.untold = false
	case st.verb == RoomPutOff:
		it.setTime(st)
	case st.changesTime():
		it.setTime(st)
		it.repeats = st.repeats
		it.doubted = it.made.verb == RoomEndStatus
	}
	if st.changesText() {
		it.text = st.body
	}
	return ""
}

// deliver sends the message of an item that waits.
func (sp *spec) deliver(s *state, st *step, it *item) outcome {
	made := it.made
	text := st.in.words.at(it.text)
	if code := sp.refuseDelivery(s, st, it); code != "" {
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
	out := sp.sendAs(s, send, it.writer)
	switch {
	case it.repeats && st.verb == RoomSendNow:
		it.doubted = it.doubted || made.verb == RoomRemindMe
	case it.repeats:
		it.sent++
		it.lastDue = st.After
	case made.verb == RoomRemindMe:
		it.stage = reminded
	default:
		it.stage = gone
	}
	it.untold = it.untold && (it.repeats || st.byServers())
	return out
}

// refuseDelivery has the reasons beyond those of a send. No answer shows those that are no codes.
func (sp *spec) refuseDelivery(s *state, st *step, it *item) string {
	writer := s.accounts[it.writer]
	mayWrite := writer.life == alive && !writer.suspended && (writer.token != 0 || !sp.isBot(it.writer))
	switch {
	case it.made.verb == RoomEndStatus:
		return codeBadSchedule
	case st.byServers() && !mayWrite:
		return codeSuspended
	case st.byServers() && st.body != 0 && !it.made.isDeliveredAs(st.text(), st.in.words.at(it.text)):
		return "the text " + quoted(st.in.words.at(it.text))
	case st.byServers() && it.sent > 0 && !it.mayBeDueAgain(st):
		return "nothing before the next occurrence"
	case it.room != nobody && !s.room(it.room).isLive(s):
		return codeNoSuchRoom
	case it.people != "" && it.people != sp.accountsNamed(s, it.made.where):
		return codeNoSuchUser
	}
	return ""
}

// mayBeDueAgain says whether a repeating item may have come to another occurrence: by its dates, or else by the
// recorder's clock.
func (it *item) mayBeDueAgain(st *step) bool {
	if st.After != 0 {
		return st.After > it.lastDue || st.repeats
	}
	return st.in.mayHavePassed(it.sent*leastPeriodSec, instant{t: it.timed.call}, instant{t: st.ret})
}

// tell writes the notice about an item into its writer's conversation with itself.
func (sp *spec) tell(s *state, st *step, it *item) outcome {
	if !it.untold || s.accounts[it.writer].life != alive {
		return outcome{code: "no notice"}
	}
	it.untold = it.repeats
	send := st.asSend(it.made, sp.signups[it.writer].key)
	if st.body == 0 {
		send.says = isNoticeText
	}
	return sp.sendAs(s, send, it.writer)
}

func (sp *spec) tellNews(s *state, st *step) outcome {
	reader := s.names[st.key]
	if reader == nobody {
		return outcome{code: "no notice"}
	}
	return sp.sendAs(s, st.asSend(st.operation, st.key), reader)
}

func isNoticeText(message string) bool { return strings.HasPrefix(message, noticePrefix) }

// asSend is the send that o stands for, with its times and its outcome. It goes where the call that made the item says.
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

// asSend does the same for a step. key is that of the partner's name, if it has one.
func (st *step) asSend(made *operation, key int32) *step {
	return &step{operation: st.operation.asSend(made), at: st.at, dev: st.dev, key: key, optional: st.optional}
}

// sendAs executes a send for an account. While it does, the step's device stands for that account.
func (sp *spec) sendAs(s *state, send *step, writer int32) outcome {
	if d := s.devices[send.dev]; d.account != writer {
		s.setDevice(send.dev, device{account: writer})
		defer s.setDevice(send.dev, d)
	}
	if send.op == opRoom {
		return sp.inRoom(s, send)
	}
	return sp.send(s, send)
}

// itemFits compares the outcome of a call that concernsItem with the recorded answer.
func (sp *spec) itemFits(s *state, st *step, out outcome) bool {
	ans := &st.ans
	if out.last != nil {
		isThere := len(st.Conv) == 0 || sp.isConv(s, out.author, out.account, st.Conv)
		return isThere && ans.Seq == out.last.count() &&
			(ans.Room == 0 || sp.isID(s, sp.direct(s, out.author, out.account), ans.Room))
	}
	return ans.Seq == out.room.seq && (!st.delivers() || sp.isID(s, out.room.room, ans.Room))
}

// itemAnswer is the outcome of such a call as an event.
func (out outcome) itemAnswer() Event {
	if out.last != nil {
		return Event{Seq: out.last.count()}
	}
	return Event{Room: out.room.room.id, Seq: out.room.seq}
}

// itemDeed is roomDeed for a call that concernsItem.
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
