package linearizability

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Clients can't see the log, so their histories contain no call for the delivery of a scheduled item (a scheduled
// message or a reminder). This file infers those calls, and scheduled.go then checks them like any other:
//
//   - If a page or push shows a message that only one item can explain, it becomes a delivery with a known response.
//     The delivery happens between the call that created the item and the first time the message is observed.
//   - If a conversation has sequence numbers that no operation explains, each item that could be delivered there gets
//     deliveries with an unknown outcome.
//
// An item that is merely pending therefore adds nothing to the search.

// scheduledFacts indexes what a history's calls reveal about scheduled messages and reminders (items), independently of
// the order of the calls.
type scheduledFacts struct {
	list []*scheduled
	byID map[uint64]*scheduled
	// unanswered lists the scheduled messages and reminders whose creation got no response, so that their IDs are
	// unknown.
	unanswered []*scheduled
	byText     map[string][]*scheduled
	// sends has an equivalent send operation for each operation that may have delivered a scheduled message or
	// reminder. The feed checks and the order-independent checks use them.
	sends []*operation

	renamesGroups bool // a user group may have been renamed
}

// scheduled is a scheduled message or reminder, together with every call that may refer to it.
type scheduled struct {
	*operation              // the call that created the item
	texts      []*operation // the creating call and the calls that changed the text
	// commands lists the calls that may have changed or delivered the scheduled message or reminder.
	commands []*operation
	// foundGone counts the calls that were rejected because the scheduled message or reminder no longer existed.
	foundGone uint64
	// mayBeObserved is true if a page of history or a pushed event shows a message that may be this one's delivery.
	mayBeObserved bool
}

// candidatesFor returns the scheduled messages and reminders that a call may refer to.
func (f *scheduledFacts) candidatesFor(o *operation) []*scheduled {
	if o.source != nil {
		return []*scheduled{o.source}
	}
	if o.isStandaloneNotice() {
		return nil
	}
	return f.withID(o.seq)
}

func (f *scheduledFacts) withID(id uint64) []*scheduled {
	if known := f.byID[id]; known != nil {
		return []*scheduled{known}
	}
	return f.unanswered
}

func (f *scheduledFacts) add(o *operation) {
	c := &scheduled{operation: o}
	f.list = append(f.list, c)
	f.addText(c, o)
	if o.ok() {
		f.byID[o.ans.Seq] = c
	} else {
		f.unanswered = append(f.unanswered, c)
	}
}

func (f *scheduledFacts) addText(c *scheduled, o *operation) {
	text := withoutNames(o.text())
	if !slices.ContainsFunc(c.texts, func(earlier *operation) bool { return withoutNames(earlier.text()) == text }) {
		f.byText[text] = append(f.byText[text], c)
	}
	c.texts = append(c.texts, o)
}

func (f *scheduledFacts) addCommand(o *operation) {
	for _, c := range f.candidatesFor(o) {
		switch {
		case o.code() == codeGone:
			c.foundGone++
		case o.code() == "":
			c.commands = append(c.commands, o)
			if o.changesText() {
				f.addText(c, o)
			}
		}
	}
}

// sourcesOf returns the scheduled messages and reminders that may have been delivered as the given message text.
func (f *scheduledFacts) sourcesOf(message string) (list []*scheduled) {
	list = f.byText[withoutNames(message)]
	if _, text, _ := strings.Cut(message, ": "); strings.HasPrefix(message, reminderPrefix) ||
		strings.HasPrefix(message, aboutPrefix) {
		list = slices.Concat(list, f.byText[withoutNames(text)])
	}
	return slices.DeleteFunc(slices.Clone(list), func(c *scheduled) bool {
		return !c.mayBeDeliveredAs(message, forever)
	})
}

// mayBeDeliveredAs reports whether this scheduled message or reminder may have been delivered as the given message text
// by time t.
func (c *scheduled) mayBeDeliveredAs(message string, t uint64) bool {
	fits := func(o *operation) bool { return o.call <= t && c.isDeliveredAs(message, o.text()) }
	return c.call <= t && slices.ContainsFunc(c.texts, fits)
}

func (c *scheduled) count(like func(*operation) bool) (n uint64) {
	for _, o := range c.commands {
		n += uint64(bit(like(o)))
	}
	return n
}

func (c *scheduled) mayRepeat() bool {
	return c.repeats || c.count(func(o *operation) bool { return o.repeats }) > 0
}

// usesTime reports whether the operation definitely used up the pending delivery of a non-recurring scheduled message
// or reminder, by delivering or cancelling it.
func usesTime(o *operation) bool { return o.ok() && o.is(RoomDeliver, RoomSendNow, RoomCancel) }

// times returns how often a non-recurring scheduled message or reminder can be delivered: once, plus once for
// each snooze.
func (c *scheduled) times() uint64 {
	return 1 + c.count(func(o *operation) bool { return o.verb == RoomPutOff })
}

// noticeItemID returns the ID of the first scheduled message or reminder that a system notice mentions, or 0.
func noticeItemID(notice string) uint64 {
	words := strings.SplitN(notice, " ", 4)
	if len(words) < 3 || !isNoticeText(notice) {
		return 0
	}
	id, _ := strconv.ParseUint(strings.TrimSuffix(words[2], ","), 10, 53) // 0 if the word is not a number
	return id
}

// noteScheduled indexes the history's scheduled messages and reminders in r.scheduled. Unless the history already
// records their deliveries, it also infers those and adds them to r.ops.
func (r *record) noteScheduled() {
	f := &r.scheduled
	if !r.rooms.withoutDevice || !slices.ContainsFunc(r.ops, (*operation).concernsItem) {
		return
	}
	f.byID = map[uint64]*scheduled{}
	f.byText = map[string][]*scheduled{}
	for _, o := range r.ops {
		if o.makesItem() && o.code() == "" {
			f.add(o)
		}
		f.renamesGroups = f.renamesGroups || (o.isKind(AdminRenameUserGroup) && o.code() == "")
	}
	for _, o := range r.ops {
		if o.namesItem() || o.byServers() {
			f.addCommand(o)
		}
	}
	if !slices.ContainsFunc(r.ops, (*operation).byServers) {
		r.ops = append(r.ops, newDeliveryInference(r).deliveries()...)
		slices.SortStableFunc(r.ops, func(a, b *operation) int { return compare(a.call, b.call) })
	}
	for _, o := range r.ops {
		if o.delivers() && o.code() == "" {
			f.addSends(o)
		}
	}
	r.rooms = newRoomFacts(slices.Concat(r.ops, f.sends))
}

// addSends adds the send operations that are equivalent to a scheduled delivery to f.sends. A send gets an unknown
// outcome if several scheduled messages could be its source, or if it goes to a DM that can't be identified.
func (f *scheduledFacts) addSends(o *operation) {
	if o.isStandaloneNotice() {
		send := o.asSend(o)
		send.ans.conv = o.conv
		f.sends = append(f.sends, send)
	}
	items := f.candidatesFor(o)
	for _, c := range items {
		send := o.asSend(c.operation)
		switch {
		case o.body != 0:
		case o.verb == RoomTell:
			send.says = isNoticeText
		default:
			send.says = func(message string) bool { return c.mayBeDeliveredAs(message, o.ret) }
		}
		if len(items) > 1 || (send.op == opSend && o.conv == 0) {
			send.ans = answer{}
		} else if send.op == opSend && o.ok() {
			send.ans.conv = o.conv
		}
		f.sends = append(f.sends, send)
	}
}

// deliveryInference holds the working state for inferring when scheduled messages and reminders were delivered, which
// clients can't record.
type deliveryInference struct {
	*evidence
	operator int32 // device number of Operator, the caller of inferred deliveries
	lastID   uint64
	end      uint64 // time of the last response or push

	sendsByText map[uint32][]*operation // ordinary sends that may have taken effect, by text
	// direct maps the ID of each DM to the number that the checker has assigned to its pair of users.
	direct map[uint64]uint32
	// highestSeq holds the highest known sequence number of each conversation. The seq field of its keys is 0.
	highestSeq map[messageLocation]uint64
	// explained holds the messages that are accounted for, so that no unobserved delivery has to be added for them.
	explained map[messageLocation]bool
	inferred  []*operation

	nameAssignments []*operation // operations that may have named an account or a room
	// unseen tracks the deliveries with an unknown outcome that have been added so far. For each class of
	// indistinguishable scheduled messages, it lists the source of every such delivery.
	unseen map[itemClass][]*scheduled
}

// itemClass identifies a class of scheduled messages or reminders that no response can distinguish. Any message that
// one of them explains is also explained by an earlier one, so the search tries only the first few, and only in order.
type itemClass struct {
	// uniqueID is the ID of the call that created the scheduled message, if that message is in a class of its own.
	uniqueID     uint64
	device       int32
	verb, where  string
	roomID, size uint64
	placement
	body uint32
	// namesAssigned counts the operations that named an account or a room before the scheduled message was created.
	namesAssigned int
	by            string // RoomDeliver or RoomTell
}

// messageLocation identifies a message by conversation and sequence number. The conversation is given either by conv,
// the number assigned to a DM's pair of uids, or by its ID in room.
type messageLocation struct {
	conv      uint32
	room, seq uint64
}

// observedMessage is an unedited message that a client saw in a page of history or in a pushed event.
type observedMessage struct {
	messageLocation
	body                 uint32
	from, viewer, pos, t uint64
}

func newDeliveryInference(r *record) *deliveryInference {
	in := &deliveryInference{evidence: newEvidence(r), sendsByText: map[uint32][]*operation{}, direct: map[uint64]uint32{},
		highestSeq: map[messageLocation]uint64{}, explained: map[messageLocation]bool{}, unseen: map[itemClass][]*scheduled{}}
	if !slices.Contains(r.devices, Operator) {
		r.devices = append(slices.Clip(r.devices), Operator)
	}
	in.operator = int32(slices.Index(r.devices, Operator))
	for o := range each(r.ops, r.denied) {
		in.lastID = max(in.lastID, o.ID)
	}
	for _, o := range r.ops {
		if (o.op == opSend || o.verb == RoomSend || o.importsMessage()) && o.code() == "" {
			in.sendsByText[o.body] = append(in.sendsByText[o.body], o)
		}
		givesName := o.makesAccount() || o.creates() || o.configures() || o.finishesImport()
		if givesName && o.code() == "" {
			in.nameAssignments = append(in.nameAssignments, o)
		}
		if o.op == opSend && o.ok() && o.ans.Seq == 1 {
			in.direct[o.pos()] = o.ans.conv
		}
	}
	for m := range in.observedMessages {
		if m.conv != 0 && m.seq == 1 {
			in.direct[m.pos] = m.conv
		}
	}
	delete(in.direct, 0)
	return in
}

// observedMessages iterates over the unedited messages in all pages, and then over those in all pushes.
func (in *deliveryInference) observedMessages(yield func(observedMessage) bool) {
	for _, o := range in.ops {
		for i := 0; o.ok() && i < len(o.ans.Rows); i++ {
			row := &o.ans.Rows[i]
			m := observedMessage{messageLocation{o.conv, o.ans.Room, row.Seq}, o.ans.words[i], row.From,
				in.deviceUID[o.device], row.Pos, o.ret}
			if !row.Edited && !yield(m) {
				return
			}
		}
	}
	for _, f := range in.feeds {
		for e := range f.pushes() {
			m := observedMessage{messageLocation{e.conv, e.Room, e.Seq}, e.body, e.From,
				in.deviceUID[f.device], e.Pos, in.later(e.T)}
			if (e.Kind == PushMessage || e.Kind == PushRoomMessage) && !e.Edited && !yield(m) {
				return
			}
		}
	}
}

// normaliseLocation rewrites the location of a message in a DM to use the conversation number instead of the ID, if the
// number is known.
func (in *deliveryInference) normaliseLocation(at messageLocation) messageLocation {
	if conv := cmp.Or(at.conv, in.direct[at.room]); conv != 0 {
		return messageLocation{conv: conv, seq: at.seq}
	}
	return at
}

// mayBeSame reports whether two locations may refer to the same message.
func (at messageLocation) mayBeSame(other messageLocation) bool {
	differ := func(a, b uint64) bool { return a != b && min(a, b) != 0 }
	return at.seq == other.seq && !differ(uint64(at.conv), uint64(other.conv)) && !differ(at.room, other.room)
}

// deliveries returns the deliveries of scheduled messages that are missing from the history: first those for observed
// messages, then those for unexplained sequence numbers.
func (in *deliveryInference) deliveries() []*operation {
	for m := range in.observedMessages {
		settled := in.explainMessage(m)
		if settled {
			in.explained[in.normaliseLocation(m.messageLocation)] = true
		}
	}
	in.collectSeqs()
	open := in.highestSeq
	for at := range in.explained {
		if conv := (messageLocation{conv: at.conv, room: at.room}); 0 < at.seq && open[conv] > 0 {
			open[conv]--
		}
	}
	maps.DeleteFunc(open, func(_ messageLocation, n uint64) bool { return n == 0 })
	for _, c := range in.scheduled.list {
		in.addUnobservedDeliveries(c, open)
	}
	return in.inferred
}

// explainMessage infers a scheduled delivery for an observed message if nothing else can have produced it. It returns
// false if the message may still need a delivery with an unknown outcome.
func (in *deliveryInference) explainMessage(m observedMessage) (settled bool) {
	message := in.words.at(m.body)
	verb := RoomDeliver
	items := in.scheduled.sourcesOf(message)
	if m.from == 0 && isNoticeText(message) {
		verb = RoomTell
		items = slices.Clone(in.scheduled.withID(noticeItemID(message)))
	}
	items = slices.DeleteFunc(items, func(c *scheduled) bool { return !in.mayExplain(c, verb, m) })
	if len(items) == 0 {
		return true
	}
	others := slices.Clone(in.sendsByText[m.body])
	for _, c := range items {
		c.mayBeObserved = true
		others = append(others, c.commands...)
	}
	inDoubt := len(items) > 1 || (in.meta.Positions == PositionsEvery && m.pos == 0)
	for _, o := range others {
		switch {
		case o.concernsItem() && o.body != m.body && (o.verb != RoomSendNow || verb == RoomTell), o.changesText():
		case o.unknown():
			inDoubt = inDoubt || (o.call <= m.t && in.mayBeAuthor(o, cmp.Or(m.from, m.viewer)))
		case in.responseMayMatch(o, m):
			in.completeResponse(o, m)
			return (m.pos != 0 && m.pos == o.pos()) ||
				in.normaliseLocation(m.messageLocation) == in.normaliseLocation(o.location())
		}
	}
	if !inDoubt {
		in.completeResponse(in.add(items[0], verb, m.body), m)
	}
	return !inDoubt
}

// location returns the location of the message that an acknowledged send created.
func (o *operation) location() messageLocation {
	if o.importsMessage() {
		return messageLocation{room: o.roomID, seq: o.seq}
	}
	return messageLocation{cmp.Or(o.ans.conv, o.conv), o.ans.Room, o.ans.Seq}
}

// responseMayMatch reports whether the response to a send may refer to the observed message.
func (in *deliveryInference) responseMayMatch(o *operation, m observedMessage) bool {
	samePos := m.pos == o.pos() || min(m.pos, o.pos()) == 0
	return in.normaliseLocation(o.location()).mayBeSame(in.normaliseLocation(m.messageLocation)) &&
		(samePos || in.normaliseLocation(o.location()) == in.normaliseLocation(m.messageLocation))
}

// completeResponse fills in the response of an inferred delivery from an observation of its message. It does nothing
// for recorded calls.
func (in *deliveryInference) completeResponse(o *operation, m observedMessage) {
	if o.source == nil {
		return
	}
	if o.unknown() {
		o.ans = answer{answerDetails: &answerDetails{}, Pos: m.pos, Seq: m.seq}
	}
	o.ret = min(o.ret, m.t)
	o.ans.Room = cmp.Or(o.ans.Room, m.room)
	if conv := in.normaliseLocation(m.messageLocation).conv; o.conv == 0 && conv != 0 {
		o.conv = conv
		o.Conv = in.convs[conv].uids()
	}
}

// add creates an operation with an unknown outcome that delivers the given scheduled message or reminder.
func (in *deliveryInference) add(c *scheduled, verb string, body uint32) *operation {
	in.lastID++
	call := roomCall{verb: verb, source: c}
	if c.ok() {
		call.seq = c.ans.Seq
	}
	o := &operation{callDetails: &callDetails{roomCall: call, in: in.record}, ID: in.lastID, call: c.call, ret: forever,
		device: in.operator, key: nobody, body: body, op: opRoom}
	in.inferred = append(in.inferred, o)
	if body != 0 {
		c.commands = append(c.commands, o)
	}
	return o
}

// mayBeAuthor reports whether the caller of o may be the account with the given uid. A uid of 0 matches any account.
func (in *deliveryInference) mayBeAuthor(o *operation, uid uint64) bool {
	return uid == 0 || in.deviceUID[o.device] == 0 || in.deviceUID[o.device] == uid
}

// mayExplain reports whether a scheduled message or reminder may be the source of an observed message, given that
// message's text, author, location and time.
func (in *deliveryInference) mayExplain(c *scheduled, verb string, m observedMessage) bool {
	isUnsigned := verb == RoomTell || c.verb == RoomRemindMe
	hasText := c.call <= m.t && (verb == RoomTell || c.mayBeDeliveredAs(in.words.at(m.body), m.t))
	hasAuthor := isUnsigned == (m.from == 0) && in.mayBeAuthor(c.operation, cmp.Or(m.from, m.viewer))
	return hasText && hasAuthor && in.mayDeliverTo(c, isUnsigned, in.normaliseLocation(m.messageLocation))
}

// mayDeliverTo reports whether a scheduled message or reminder may be delivered to the given conversation. If toWriter
// is set, the message is a reminder or notice for its author alone.
func (in *deliveryInference) mayDeliverTo(c *scheduled, toWriter bool, at messageLocation) bool {
	if at.conv == 0 {
		name := in.rooms.names[at.room]
		if toWriter || c.schedulesDirect() {
			return name == ""
		}
		return c.roomID == at.room || (c.roomID == 0 && (name == "" || in.rooms.mayBeSameRoom(name, c.where)))
	}
	mayBeBetween := func(writer, partner uint64) bool {
		signup := in.signupOf[partner]
		isNamed := c.schedulesDirect() && (signup == nil || signup.key == c.key)
		if toWriter {
			isNamed = writer == partner
		}
		return isNamed && in.mayBeAuthor(c.operation, writer)
	}
	uids := in.convs[at.conv].uids()
	return mayBeBetween(uids[0], uids[len(uids)-1]) || mayBeBetween(uids[len(uids)-1], uids[0])
}

// collectSeqs finds the highest sequence number of each conversation, and the numbers that responses account for.
func (in *deliveryInference) collectSeqs() {
	reach := func(at messageLocation, t uint64) {
		at = in.normaliseLocation(at)
		if conv := (messageLocation{conv: at.conv, room: at.room}); conv != (messageLocation{}) {
			in.highestSeq[conv] = max(in.highestSeq[conv], at.seq)
		}
		in.end = max(in.end, t)
	}
	for _, o := range in.ops {
		switch {
		case o.unknown():
		case !o.ok():
			findsMessage := o.op == opRoom && !o.concernsItem() && o.code() != codeNoSuchMessage &&
				o.code() != codeNoSuchRoom
			reach(messageLocation{room: o.roomID, seq: uint64(bit(findsMessage)) * max(o.seq, o.root)}, o.ret)
		case o.op == opSend || o.op == opHistory || o.op == opRoom:
			at := o.location()
			at.seq = max(o.ans.Seq, o.ans.Last, uint64(bit(o.namesGroup()))) // a group DM starts with a message
			reach(at, o.ret)
			at.seq = o.postedSeq()
			if o.op == opSend || o.makesMessage() || o.hasMemberNotice() || o.verb == RoomSendNow {
				in.explained[in.normaliseLocation(at)] = true
			}
		}
	}
	for _, f := range in.feeds {
		for e := range f.pushes() {
			reach(messageLocation{e.conv, e.Room, max(e.Seq, e.ToSeq)}, in.later(e.T))
		}
	}
}

// maxUnobservedDeliveries limits the deliveries that are assumed for one scheduled message or reminder without any
// client having seen them. The search could not finish with that many anyway.
const maxUnobservedDeliveries = 1000

// addUnobservedDeliveries adds the deliveries and notices that a scheduled message or reminder may have produced
// without any client seeing them. open holds the number of unexplained sequence numbers in each conversation.
func (in *deliveryInference) addUnobservedDeliveries(c *scheduled, open map[messageLocation]uint64) {
	if c.verb == RoomEndStatus {
		return
	}
	deliveries := c.foundGone
	notices := uint64(0)
	if c.schedulesDirect() && len(in.rooms.guests) > 0 { // a DM makes the other participant visible to a guest
		deliveries++
	}
	for at, n := range open {
		deliveries += uint64(bit(in.mayDeliverTo(c, c.verb == RoomRemindMe, at))) * min(n, maxUnobservedDeliveries)
		notices += uint64(bit(in.mayDeliverTo(c, true, at))) * min(n, maxUnobservedDeliveries)
	}
	timed := 1 + c.count(func(o *operation) bool { return o.changesTime() || o.verb == RoomPutOff })
	most := c.times() - min(c.times(), c.count(usesTime))
	if c.mayRepeat() {
		timed += in.maxRecurrences()
		most = timed
	}
	in.addToClass(c, RoomDeliver, deliveries, most)
	in.addToClass(c, RoomTell, notices, timed)
}

// addToClass adds deliveries with an unknown outcome for a scheduled message, until the class of messages that are
// indistinguishable from it has wanted deliveries. It adds no more than most.
func (in *deliveryInference) addToClass(c *scheduled, verb string, wanted, most uint64) {
	if wanted == 0 {
		return
	}
	f := in.classOf(c)
	f.by = verb
	earlier := in.unseen[f]
	for range min(wanted-min(wanted, uint64(len(earlier))), most, maxUnobservedDeliveries) {
		in.unseen[f] = append(in.unseen[f], c)
		o := in.add(c, verb, 0)
		if len(earlier) > 0 {
			o.predecessor = earlier[len(earlier)-1]
		}
	}
}

func (in *deliveryInference) classOf(c *scheduled) itemClass {
	f := itemClass{device: c.device, verb: c.verb, where: c.where, roomID: c.roomID, placement: c.placement}
	isSingle := !c.ok() || c.repeats || len(c.commands) > 0 || c.foundGone > 0
	for _, o := range in.nameAssignments {
		f.namesAssigned += int(bit(before(o, c.operation)))
		isSingle = isSingle || (!before(o, c.operation) && !before(c.operation, o))
	}
	if isSingle {
		f.uniqueID = c.ID
	}
	if c.mayBeObserved {
		f.body = c.body
	}
	if _, limited := in.firstSet[setMaxBody]; limited {
		f.size = uint64(len(c.text()))
	}
	return f
}

// maxRecurrences returns how often a daily reminder can recur during the history.
func (in *deliveryInference) maxRecurrences() uint64 {
	if in.meta.Clock != ClockMono {
		return math.MaxInt32
	}
	return in.end / (minDailyPeriodSec * uint64(time.Second) / 100 * (100 - clockErrorPercent))
}
