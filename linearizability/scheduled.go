package linearizability

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

// A scheduled message or reminder (an item) belongs to the conversation that it is delivered to. Clients record no call
// for a delivery, so this file adds one for each sequence number that no response accounts for. Items that no such
// number needs are omitted.

// scheduledItem is a scheduled message or reminder: the call that created it, and the calls that refer to it.
type scheduledItem struct {
	*call
	commands   []*call
	partitions []*partition // the partitions that contain the item's calls
	// certainDeliveries counts the deliveries that definitely happened although the history has no call for them.
	certainDeliveries int
}

func (c *call) createsScheduledItem() bool  { return c.isRoomOp(RoomSchedule, RoomRemind, RoomRemindMe) }
func (c *call) deliversScheduledItem() bool { return c.isRoomOp(RoomSendNow, RoomDeliver) }
func (c *call) changesText() bool {
	return c.isRoomOp(RoomChangeText, RoomChangeBoth)
}

func (c *call) changesTime() bool {
	return c.isRoomOp(RoomChangeTime, RoomChangeBoth)
}

func (c *call) refersToScheduledItem() bool {
	return c.deliversScheduledItem() || c.changesText() || c.changesTime() || c.isRoomOp(RoomCancel, RoomPutOff, RoomDone)
}

// findScheduled collects the scheduled messages and reminders, and the commands on each. A command whose ID appears in
// no response may refer to any of them whose creation got no response.
func (v *conversations) findScheduled(calls []*call) {
	byID := map[uint64]*scheduledItem{}
	var unanswered []*scheduledItem
	for _, c := range calls {
		switch it := (&scheduledItem{call: c}); {
		case c.isRoomOp(RoomEndStatus) && c.succeeded():
			byID[c.answer.Seq] = it
		case c.createsScheduledItem() && c.succeeded():
			byID[c.answer.Seq] = it
			v.scheduledItems = append(v.scheduledItems, it)
		case c.createsScheduledItem() && c.hasNoResponse():
			unanswered = append(unanswered, it)
			v.scheduledItems = append(v.scheduledItems, it)
		}
	}
	for _, c := range calls {
		v.renamesUserGroups = v.renamesUserGroups || (c.isAdminOp(AdminRenameUserGroup) && !c.isRejected())
		if c.isRoomOp(RoomDeliver) {
			v.recordsDeliveries = true
			v.recordConversationID(c.answer.Room, cmp.Or(c.Conv, object{room: c.answer.Room}))
		}
		if !c.refersToScheduledItem() || c.isRejected() {
			continue
		}
		named := unanswered
		if it := byID[c.Seq]; it != nil {
			named = []*scheduledItem{it}
			v.recordConversationID(c.answer.Room, v.targetConversation(it, c.answer.Room))
		}
		for _, it := range named {
			it.commands = append(it.commands, c)
			if lowerASCII(it.To) == "#parley" && c.deliversScheduledItem() { // no other call may have named that room
				v.roomsByName["#parley"] = append(v.roomsByName["#parley"], c.answer.Room)
			}
		}
	}
}

// targetConversation returns the conversation that a scheduled message or reminder goes to, given the conversation ID
// in a response. It returns the zero object if the history does not reveal the conversation.
func (v *conversations) targetConversation(it *scheduledItem, id uint64) object {
	switch writer := v.uidByDevice[it.Dev]; {
	case it.isRoomOp(RoomRemindMe):
		return dmObject(writer)
	case lowerASCII(it.To) == "#parley" || it.hasNoResponse():
		return object{}
	case it.namesRoom():
		return object{room: id}
	default:
		return dmObject(writer, v.partnerUID(it.call))
	}
}

// findFixedNames returns, by ID, the names of the rooms that a call created and no call may have renamed. It omits
// imported rooms, because an incremental import can rename them without a rename call.
func findFixedNames(calls []*call) map[uint64]string {
	names := map[uint64]string{}
	for _, c := range calls {
		if c.isRoomOp(RoomCreate, RoomCreatePrivate) && c.answer.Room != 0 && c.succeeded() && isPlainRoomName(c.To) {
			names[c.answer.Room] = lowerASCII(c.To)
		}
	}
	for _, c := range calls {
		switch id := cmp.Or(c.answer.Room, c.Room); {
		case !c.isRoomOp(RoomRename) || c.isRejected():
		case id == 0: // the call may have renamed any room
			return nil
		default:
			delete(names, id)
		}
	}
	return names
}

// isPlainRoomName reports whether name is an ASCII room name. Servers compare other names by rules that this model does
// not implement.
func isPlainRoomName(name string) bool {
	return strings.HasPrefix(name, "#") && !strings.ContainsFunc(name, func(r rune) bool {
		return r > unicode.MaxASCII
	})
}

// namesOtherRoom reports whether a call is addressed to a name that the given room has never had.
func (v *conversations) namesOtherRoom(c *call, o object) bool {
	name := v.fixedNames[o.room]
	return name != "" && isPlainRoomName(c.To) && lowerASCII(c.To) != name
}

// mayDeliverTo reports whether a scheduled message or reminder may be addressed to the given conversation. Any room
// name may resolve to a room that may have been renamed.
func (v *conversations) mayDeliverTo(it *scheduledItem, o object) bool {
	switch {
	case it.isRoomOp(RoomRemindMe):
		return o.isSelfDM() && v.mayBeBetweenAccounts(it.call, o.lowUID, o.lowUID)
	case it.namesRoom():
		return o.room != 0 && (it.Room == 0 || it.Room == o.room) && !v.namesOtherRoom(it.call, o)
	}
	return o.lowUID != 0 && (v.mayBeBetweenAccounts(it.call, o.lowUID, o.highUID) ||
		v.mayBeBetweenAccounts(it.call, o.highUID, o.lowUID))
}

// message returns the message that a scheduled message or reminder with the given text is delivered as.
func (v *conversations) message(it *scheduledItem, text string) *message {
	switch {
	case it.isRoomOp(RoomSchedule):
		return &message{author: v.uidByDevice[it.Dev], text: text, renamed: v.renamesUserGroups}
	case it.isRoomOp(RoomRemind):
		return &message{author: v.uidByDevice[it.Dev], text: "Reminder: " + text, renamed: v.renamesUserGroups}
	case it.Seq == 0:
		return &message{author: serverAuthor, text: "Reminder: " + text}
	case text != "":
		text = ": " + text
	}
	return &message{author: serverAuthor, isReminderAbout: true, text: text}
}

func (v *conversations) mayBeDeliveredAs(it *scheduledItem, shown *message) bool {
	return shown.matches(v.message(it, it.Body)) ||
		slices.ContainsFunc(it.commands, func(c *call) bool {
			return c.changesText() && shown.matches(v.message(it, c.Body))
		})
}

// addScheduledCalls adds the calls on a scheduled message or reminder to a conversation's operations. Deliveries that
// may have gone to other conversations are added as optional.
func (v *conversations) addScheduledCalls(it *scheduledItem, p *partition) {
	if slices.Contains(it.partitions, p) {
		return
	}
	it.partitions = append(it.partitions, p)
	p.add(it.call, operation{kind: schedule, item: it.ID, messages: []*message{v.message(it, it.Body)},
		repeats: it.Repeats}, it.hasNoResponse())
	for _, c := range it.commands {
		op := operation{kind: change, item: it.ID, repeats: c.Repeats, setsTime: c.changesTime()}
		optional := c.hasNoResponse() || it.hasNoResponse()
		switch {
		case c.deliversScheduledItem():
			op.kind = deliver
			op.seq = c.answer.Seq
			op.unanswered = c.hasNoResponse()
			if c.isRoomOp(RoomDeliver) && c.Body != "" {
				op.messages = []*message{{text: c.Body}}
			}
			optional = optional || v.objectOf(c) != p.object
		case c.changesText():
			op.messages = []*message{v.message(it, c.Body)}
		case c.isRoomOp(RoomPutOff):
			op.kind = snooze
		case c.isRoomOp(RoomCancel):
			op.kind = cancel
		case c.isRoomOp(RoomDone):
			op.kind = markDone
		}
		if endsItem := op.kind == cancel || op.kind == markDone; !optional || !endsItem {
			p.add(c, op, optional)
		}
	}
}

// assignScheduledCalls adds the calls on each scheduled message or reminder to the conversations in which a recorded
// call delivered it.
func (v *conversations) assignScheduledCalls(all *partitions) {
	for _, it := range v.scheduledItems {
		for _, c := range it.commands {
			if o := v.objectOf(c); c.deliversScheduledItem() && o != (object{}) && !v.namesOtherRoom(it.call, o) {
				v.addScheduledCalls(it, all.of(o))
			}
		}
	}
}

// scheduledTextsIn returns a function that reports whether a message in a conversation may have been scheduled.
func (v *conversations) scheduledTextsIn(o object) func(*message) bool {
	return func(shown *message) bool { return len(v.possibleSources(o, shown, endOfTime)) > 0 }
}

// possibleSources returns the scheduled messages and reminders that may have been delivered as a message by some time.
func (v *conversations) possibleSources(o object, shown *message, by int64) (sources []*scheduledItem) {
	for _, it := range v.scheduledItems {
		if it.from <= by && v.mayDeliverTo(it, o) && v.mayBeDeliveredAs(it, shown) {
			sources = append(sources, it)
		}
	}
	return sources
}

// assignDeliveries adds the deliveries that a conversation's sequence numbers require. All other operations must have
// been added already.
func (v *conversations) assignDeliveries(p *partition) {
	if len(v.scheduledItems) == 0 || !p.hasGaps() {
		return
	}
	if !v.recordsDeliveries {
		order := sortNumbered(p)
		unknownSends := slices.DeleteFunc(slices.Clone(p.entries), func(e *entry) bool { return !e.optional || e.kind != send })
		shown := p.unexplainedMessages()
		for _, number := range sortedKeys(shown) {
			maySendToo := func(e *entry) bool { return shown[number].mayBeVersionOf(e.messages[0]) }
			if _, by := order.window(number); !shown[number].edited && !slices.ContainsFunc(unknownSends, maySendToo) {
				v.explainMessage(p, shown[number], by)
			}
		}
	}
	v.explainSequenceGaps(p)
}

// explainMessage adds the delivery that produced a message that a client had read by some time, if only one scheduled
// message or reminder can have produced it.
func (v *conversations) explainMessage(p *partition, shown *message, by int64) {
	sources := v.possibleSources(p.object, shown, by)
	if len(sources) != 1 || slices.ContainsFunc(sources[0].commands, v.isUnlocatedDelivery) {
		return
	}
	it := sources[0]
	v.addScheduledCalls(it, p)
	it.certainDeliveries++
	p.add(serverCall(it.ID, it.from, by), operation{kind: deliver, item: it.ID, seq: shown.seq}, false)
}

// isUnlocatedDelivery reports whether a call may have delivered a scheduled message to a conversation that the history
// does not reveal.
func (v *conversations) isUnlocatedDelivery(c *call) bool {
	return c.deliversScheduledItem() && v.objectOf(c) == object{}
}

// maxUnobservedDeliveries limits the deliveries that are assumed for one scheduled message or reminder without any
// client having seen them. The search could not finish with that many anyway.
const maxUnobservedDeliveries = 1000

// explainSequenceGaps adds optional scheduled deliveries for a conversation's sequence numbers that
// no send accounts for.
func (v *conversations) explainSequenceGaps(p *partition) {
	var shown []*message
	for _, m := range p.unexplainedMessages() {
		if !m.edited {
			shown = append(shown, m)
		}
	}
	unseen := int(min(p.highestSeq-min(uint64(len(p.ackedBySeq)+len(shown))+p.filledSeqCount, p.highestSeq),
		maxUnobservedDeliveries))
	added := map[itemClass]int{}
	for _, it := range v.scheduledItems {
		if !v.mayDeliverTo(it, p.object) {
			continue
		}
		wanted := len(slices.DeleteFunc(slices.Clone(shown), func(m *message) bool {
			return !v.mayBeDeliveredAs(it, m)
		}))
		f := it.equivalenceClass(wanted > 0)
		if ids := v.roomsByName[lowerASCII(it.To)]; !it.namesRoom() || len(ids) == 0 || slices.Contains(ids, p.room) {
			wanted += unseen
		}
		if wanted > 0 && slices.ContainsFunc(it.commands, v.isUnlocatedDelivery) {
			v.addScheduledCalls(it, p)
		}
		for n := min(wanted-added[f], it.deliveriesLeft()); n > 0 && !v.recordsDeliveries; n-- {
			added[f]++
			v.addScheduledCalls(it, p)
			p.add(serverCall(it.ID, it.from, endOfTime), operation{kind: deliver, item: it.ID, unanswered: true}, true)
		}
	}
}

// itemClass identifies a class of scheduled messages or reminders that no response can distinguish. Any message that
// one of them explains is also explained by an earlier one.
type itemClass struct {
	unique                 *scheduledItem // set for an item that is in a class of its own
	device, kind, to, text string
}

func (it *scheduledItem) equivalenceClass(textIsShown bool) itemClass {
	f := itemClass{device: it.Dev, kind: it.Kind, to: it.To}
	if it.hasNoResponse() || it.Repeats || it.Seq != 0 || len(it.commands) > 0 {
		f.unique = it
	}
	if textIsShown {
		f.text = it.Body
	}
	return f
}

// deliveriesLeft returns how many more times the scheduled message or reminder may have been delivered, in addition to
// its certain deliveries.
func (it *scheduledItem) deliveriesLeft() int {
	left := 1 - it.certainDeliveries
	for _, c := range append([]*call{it.call}, it.commands...) {
		switch {
		case c.Repeats:
			return maxUnobservedDeliveries
		case c.isRoomOp(RoomPutOff):
			left++
		case it.succeeded() && c.succeeded() && (c.deliversScheduledItem() || c.isRoomOp(RoomCancel)):
			left--
		}
	}
	return left
}
