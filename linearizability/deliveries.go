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

// Clients do not see the log, so their histories have no call for the delivery of a scheduled message. This file adds
// those calls, and scheduled.go judges them like any other:
//
//   - A message that a page or a push shows, and that only one item can explain, is a delivery with an answer. It
//     happens between the call that made the item and the first sight of the message.
//   - Where a conversation has numbers that nothing explains, each item that may go there gets deliveries
//     without an answer.
//
// An item that merely waits thus adds nothing to search.

// scheduledFacts are what the calls say about items, whatever their order.
type scheduledFacts struct {
	list       []*scheduled
	byID       map[uint64]*scheduled
	unanswered []*scheduled // their ids are not known
	byText     map[string][]*scheduled
	sends      []*operation // one for each operation that may have delivered an item, as feeds and axioms know them

	renamesGroups bool // a user group may have been renamed
}

// scheduled is an item, with all calls that may concern it.
type scheduled struct {
	*operation              // that made it
	texts      []*operation // that one, and the changes of its text
	commands   []*operation // all that name it and may have had an effect, deliveries too
	foundGone  uint64       // how many commands were told that it is gone
	mayBeShown bool         // a page or a push has a message that it may explain
}

// named lists the items that a call may be about.
func (f *scheduledFacts) named(o *operation) []*scheduled {
	if o.source != nil {
		return []*scheduled{o.source}
	}
	if o.tellsNews() {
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
	for _, c := range f.named(o) {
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

// sourcesOf lists the items that may have been delivered as this message.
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

// mayBeDeliveredAs says whether the item may have been delivered as this message by a time.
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

// usesTime says that o has surely used up one of the times that a single item was given.
func usesTime(o *operation) bool { return o.ok() && o.is(RoomDeliver, RoomSendNow, RoomCancel) }

// times is how often an item that does not repeat may be delivered.
func (c *scheduled) times() uint64 {
	return 1 + c.count(func(o *operation) bool { return o.verb == RoomPutOff })
}

// toldID is the id of the first item that a notice names, or 0.
func toldID(notice string) uint64 {
	words := strings.SplitN(notice, " ", 4)
	if len(words) < 3 || !isNoticeText(notice) {
		return 0
	}
	id, _ := strconv.ParseUint(strings.TrimSuffix(words[2], ","), 10, 53) // 0 if it is none
	return id
}

// noteScheduled collects the facts about items, and adds the deliveries unless the history records them.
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
		r.ops = append(r.ops, newInference(r).deliveries()...)
		slices.SortStableFunc(r.ops, func(a, b *operation) int { return compare(a.call, b.call) })
	}
	for _, o := range r.ops {
		if o.delivers() && o.code() == "" {
			f.addSends(o)
		}
	}
	r.rooms = newRoomFacts(slices.Concat(r.ops, f.sends))
}

// addSends notes a delivery as a send. That has no answer if its item is in doubt, or its direct
// conversation is not known.
func (f *scheduledFacts) addSends(o *operation) {
	if o.tellsNews() {
		send := o.asSend(o)
		send.ans.conv = o.conv
		f.sends = append(f.sends, send)
	}
	items := f.named(o)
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

// An inference finds the deliveries of one history.
type inference struct {
	*evidence
	operator int32 // its device
	lastID   uint64
	end      uint64 // the time of the last answer or push

	sent   map[uint32][]*operation // by text: the other sends that may have had an effect
	direct map[uint64]uint32       // by id: the number of a direct conversation
	top    map[spot]uint64         // by conversation, with a seq of 0: the highest number that it is known to have
	taken  map[spot]bool           // by something other than a delivery without an answer
	found  []*operation

	naming []*operation            // that may have given a name to an account or a room
	unseen map[family][]*scheduled // the item of each delivery without an answer so far
}

// A family is items that no answer tells apart. Whatever one of them explains, an earlier one does too, so only the
// first few are searched, and only in their order.
type family struct {
	single       uint64 // id of its call, for an item that is like no other
	device       int32
	verb, where  string
	roomID, size uint64
	placement
	body   uint32
	naming int    // how many names were given before it
	by     string // RoomDeliver or RoomTell
}

// A spot is the place of a message. Its conversation is named by the number of its two uids, or else by its id.
type spot struct {
	conv      uint32
	room, seq uint64
}

// A shownMessage is one with its first text, on a page or in a push.
type shownMessage struct {
	spot
	body                 uint32
	from, viewer, pos, t uint64
}

func newInference(r *record) *inference {
	in := &inference{evidence: newEvidence(r), sent: map[uint32][]*operation{}, direct: map[uint64]uint32{},
		top: map[spot]uint64{}, taken: map[spot]bool{}, unseen: map[family][]*scheduled{}}
	if !slices.Contains(r.devices, Operator) {
		r.devices = append(slices.Clip(r.devices), Operator)
	}
	in.operator = int32(slices.Index(r.devices, Operator))
	for o := range each(r.ops, r.denied) {
		in.lastID = max(in.lastID, o.ID)
	}
	for _, o := range r.ops {
		if (o.op == opSend || o.verb == RoomSend || o.importsMessage()) && o.code() == "" {
			in.sent[o.body] = append(in.sent[o.body], o)
		}
		givesName := o.makesAccount() || o.creates() || o.configures() || o.finishesImport()
		if givesName && o.code() == "" {
			in.naming = append(in.naming, o)
		}
		if o.op == opSend && o.ok() && o.ans.Seq == 1 {
			in.direct[o.pos()] = o.ans.conv
		}
	}
	for m := range in.shownMessages {
		if m.conv != 0 && m.seq == 1 {
			in.direct[m.pos] = m.conv
		}
	}
	delete(in.direct, 0)
	return in
}

// shownMessages goes through the rows of all pages, and then through the pushes.
func (in *inference) shownMessages(yield func(shownMessage) bool) {
	for _, o := range in.ops {
		for i := 0; o.ok() && i < len(o.ans.Rows); i++ {
			row := &o.ans.Rows[i]
			m := shownMessage{spot{o.conv, o.ans.Room, row.Seq}, o.ans.words[i], row.From,
				in.deviceUID[o.device], row.Pos, o.ret}
			if !row.Edited && !yield(m) {
				return
			}
		}
	}
	for _, f := range in.feeds {
		for e := range f.pushes() {
			m := shownMessage{spot{e.conv, e.Room, e.Seq}, e.body, e.From, in.deviceUID[f.device], e.Pos, in.later(e.T)}
			if (e.Kind == PushMessage || e.Kind == PushRoomMessage) && !e.Edited && !yield(m) {
				return
			}
		}
	}
}

// normal names a direct conversation by its uids, if they are known.
func (in *inference) normal(at spot) spot {
	if conv := cmp.Or(at.conv, in.direct[at.room]); conv != 0 {
		return spot{conv: conv, seq: at.seq}
	}
	return at
}

// mayBeSame says whether two spots may be one.
func (at spot) mayBeSame(other spot) bool {
	differ := func(a, b uint64) bool { return a != b && min(a, b) != 0 }
	return at.seq == other.seq && !differ(uint64(at.conv), uint64(other.conv)) && !differ(at.room, other.room)
}

// deliveries returns the calls that the history lacks: first those for the messages that it shows, then those for its
// open numbers.
func (in *inference) deliveries() []*operation {
	for m := range in.shownMessages {
		settled := in.explain(m)
		if settled {
			in.taken[in.normal(m.spot)] = true
		}
	}
	in.noteNumbers()
	open := in.top
	for at := range in.taken {
		if conv := (spot{conv: at.conv, room: at.room}); 0 < at.seq && open[conv] > 0 {
			open[conv]--
		}
	}
	maps.DeleteFunc(open, func(_ spot, n uint64) bool { return n == 0 })
	for _, c := range in.scheduled.list {
		in.addUnseen(c, open)
	}
	return in.found
}

// explain adds the delivery of a message, if it must be one. It returns false if a delivery without an answer may be
// needed for it.
func (in *inference) explain(m shownMessage) (settled bool) {
	message := in.words.at(m.body)
	verb := RoomDeliver
	items := in.scheduled.sourcesOf(message)
	if m.from == 0 && isNoticeText(message) {
		verb = RoomTell
		items = slices.Clone(in.scheduled.withID(toldID(message)))
	}
	items = slices.DeleteFunc(items, func(c *scheduled) bool { return !in.maySend(c, verb, m) })
	if len(items) == 0 {
		return true
	}
	others := slices.Clone(in.sent[m.body])
	for _, c := range items {
		c.mayBeShown = true
		others = append(others, c.commands...)
	}
	inDoubt := len(items) > 1 || (in.meta.Positions == PositionsEvery && m.pos == 0)
	for _, o := range others {
		switch {
		case o.concernsItem() && o.body != m.body && (o.verb != RoomSendNow || verb == RoomTell), o.changesText():
		case o.unknown():
			inDoubt = inDoubt || (o.call <= m.t && in.mayWrite(o, cmp.Or(m.from, m.viewer)))
		case in.isAnsweredWith(o, m):
			in.seenAgain(o, m)
			return (m.pos != 0 && m.pos == o.pos()) || in.normal(m.spot) == in.normal(o.spot())
		}
	}
	if !inDoubt {
		in.seenAgain(in.add(items[0], verb, m.body), m)
	}
	return !inDoubt
}

// spot is that of the message which an answered send has made.
func (o *operation) spot() spot {
	if o.importsMessage() {
		return spot{room: o.roomID, seq: o.seq}
	}
	return spot{cmp.Or(o.ans.conv, o.conv), o.ans.Room, o.ans.Seq}
}

// isAnsweredWith says whether the answer to a send may name a message.
func (in *inference) isAnsweredWith(o *operation, m shownMessage) bool {
	samePos := m.pos == o.pos() || min(m.pos, o.pos()) == 0
	return in.normal(o.spot()).mayBeSame(in.normal(m.spot)) && (samePos || in.normal(o.spot()) == in.normal(m.spot))
}

// seenAgain completes the answer to an inferred delivery from another sight of its message.
func (in *inference) seenAgain(o *operation, m shownMessage) {
	if o.source == nil {
		return
	}
	if o.unknown() {
		o.ans = answer{answerDetails: &answerDetails{}, Pos: m.pos, Seq: m.seq}
	}
	o.ret = min(o.ret, m.t)
	o.ans.Room = cmp.Or(o.ans.Room, m.room)
	if conv := in.normal(m.spot).conv; o.conv == 0 && conv != 0 {
		o.conv = conv
		o.Conv = in.convs[conv].uids()
	}
}

// add makes a delivery without an answer.
func (in *inference) add(c *scheduled, verb string, body uint32) *operation {
	in.lastID++
	call := roomCall{verb: verb, source: c}
	if c.ok() {
		call.seq = c.ans.Seq
	}
	o := &operation{callDetails: &callDetails{roomCall: call, in: in.record}, ID: in.lastID, call: c.call, ret: forever,
		device: in.operator, key: nobody, body: body, op: opRoom}
	in.found = append(in.found, o)
	if body != 0 {
		c.commands = append(c.commands, o)
	}
	return o
}

func (in *inference) mayWrite(o *operation, uid uint64) bool {
	return uid == 0 || in.deviceUID[o.device] == 0 || in.deviceUID[o.device] == uid
}

// maySend says whether an item may explain a message, by its author, its place and its time.
func (in *inference) maySend(c *scheduled, verb string, m shownMessage) bool {
	isUnsigned := verb == RoomTell || c.verb == RoomRemindMe
	hasText := c.call <= m.t && (verb == RoomTell || c.mayBeDeliveredAs(in.words.at(m.body), m.t))
	hasAuthor := isUnsigned == (m.from == 0) && in.mayWrite(c.operation, cmp.Or(m.from, m.viewer))
	return hasText && hasAuthor && in.mayGo(c, isUnsigned, in.normal(m.spot))
}

// mayGo says whether an item, or a message for its writer alone, may go into a conversation.
func (in *inference) mayGo(c *scheduled, toWriter bool, at spot) bool {
	if at.conv == 0 {
		name := in.rooms.names[at.room]
		if toWriter || c.schedulesDirect() {
			return name == ""
		}
		return c.roomID == at.room || (c.roomID == 0 && (name == "" || in.rooms.mayNameOne(name, c.where)))
	}
	mayBeBetween := func(writer, partner uint64) bool {
		signup := in.signupOf[partner]
		isNamed := c.schedulesDirect() && (signup == nil || signup.key == c.key)
		if toWriter {
			isNamed = writer == partner
		}
		return isNamed && in.mayWrite(c.operation, writer)
	}
	uids := in.convs[at.conv].uids()
	return mayBeBetween(uids[0], uids[len(uids)-1]) || mayBeBetween(uids[len(uids)-1], uids[0])
}

// noteNumbers finds how far each conversation has come, and which of its numbers the answers explain.
func (in *inference) noteNumbers() {
	reach := func(at spot, t uint64) {
		at = in.normal(at)
		if conv := (spot{conv: at.conv, room: at.room}); conv != (spot{}) {
			in.top[conv] = max(in.top[conv], at.seq)
		}
		in.end = max(in.end, t)
	}
	for _, o := range in.ops {
		switch {
		case o.unknown():
		case !o.ok():
			findsMessage := o.op == opRoom && !o.concernsItem() && o.code() != codeNoSuchMessage &&
				o.code() != codeNoSuchRoom
			reach(spot{room: o.roomID, seq: uint64(bit(findsMessage)) * max(o.seq, o.root)}, o.ret)
		case o.op == opSend || o.op == opHistory || o.op == opRoom:
			at := o.spot()
			at.seq = max(o.ans.Seq, o.ans.Last, uint64(bit(o.namesGroup()))) // a group begins with a message
			reach(at, o.ret)
			at.seq = o.saidSeq()
			if o.op == opSend || o.makesMessage() || o.announced() || o.verb == RoomSendNow {
				in.taken[in.normal(at)] = true
			}
		}
	}
	for _, f := range in.feeds {
		for e := range f.pushes() {
			reach(spot{e.conv, e.Room, max(e.Seq, e.ToSeq)}, in.later(e.T))
		}
	}
}

// mostUnseen bounds the unseen deliveries of one item. The search would not get through so many.
const mostUnseen = 1000

// addUnseen gives an item the deliveries and notices that may be needed. open counts by conversation the numbers that
// nothing explains.
func (in *inference) addUnseen(c *scheduled, open map[spot]uint64) {
	if c.verb == RoomEndStatus {
		return
	}
	deliveries := c.foundGone
	notices := uint64(0)
	if c.schedulesDirect() && len(in.rooms.guests) > 0 { // a message lets a guest see its partner
		deliveries++
	}
	for at, n := range open {
		deliveries += uint64(bit(in.mayGo(c, c.verb == RoomRemindMe, at))) * min(n, mostUnseen)
		notices += uint64(bit(in.mayGo(c, true, at))) * min(n, mostUnseen)
	}
	timed := 1 + c.count(func(o *operation) bool { return o.changesTime() || o.verb == RoomPutOff })
	most := c.times() - min(c.times(), c.count(usesTime))
	if c.mayRepeat() {
		timed += in.occurrences()
		most = timed
	}
	in.addToFamily(c, RoomDeliver, deliveries, most)
	in.addToFamily(c, RoomTell, notices, timed)
}

// addToFamily gives an item at most so many deliveries without an answer, until its family has as many as are wanted.
func (in *inference) addToFamily(c *scheduled, verb string, wanted, most uint64) {
	if wanted == 0 {
		return
	}
	f := in.familyOf(c)
	f.by = verb
	earlier := in.unseen[f]
	for range min(wanted-min(wanted, uint64(len(earlier))), most, mostUnseen) {
		in.unseen[f] = append(in.unseen[f], c)
		o := in.add(c, verb, 0)
		if len(earlier) > 0 {
			o.behind = earlier[len(earlier)-1]
		}
	}
}

func (in *inference) familyOf(c *scheduled) family {
	f := family{device: c.device, verb: c.verb, where: c.where, roomID: c.roomID, placement: c.placement}
	isSingle := !c.ok() || c.repeats || len(c.commands) > 0 || c.foundGone > 0
	for _, o := range in.naming {
		f.naming += int(bit(before(o, c.operation)))
		isSingle = isSingle || (!before(o, c.operation) && !before(c.operation, o))
	}
	if isSingle {
		f.single = c.ID
	}
	if c.mayBeShown {
		f.body = c.body
	}
	if _, limited := in.firstSet[setMaxBody]; limited {
		f.size = uint64(len(c.text()))
	}
	return f
}

// occurrences is how often a daily reminder may come again within the history.
func (in *inference) occurrences() uint64 {
	if in.meta.Clock != ClockMono {
		return math.MaxInt32
	}
	return in.end / (leastPeriodSec * uint64(time.Second) / 100 * (100 - clockErrorPercent))
}
