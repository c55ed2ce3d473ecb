package crosscheck

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	lin "parley/linearizability"
)

// A scheduled message or reminder belongs to the conversation that it goes into. Clients record no call for its
// delivery, so this file adds one for each number that no answer has. An item that no such number needs is left out.

// scheduled is an item: the call that made it, and those that name it.
type scheduled struct {
	*call
	commands  []*call
	in        []*partition // that have its calls
	delivered int          // times that it surely was, without a call
}

func (c *call) schedules() bool { return c.inRoom(lin.RoomSchedule, lin.RoomRemind, lin.RoomRemindMe) }
func (c *call) delivers() bool  { return c.inRoom(lin.RoomSendNow, lin.RoomDeliver) }
func (c *call) changesText() bool {
	return c.inRoom(lin.RoomChangeText, lin.RoomChangeBoth)
}

func (c *call) changesTime() bool {
	return c.inRoom(lin.RoomChangeTime, lin.RoomChangeBoth)
}

func (c *call) namesItem() bool {
	return c.delivers() || c.changesText() || c.changesTime() || c.inRoom(lin.RoomCancel, lin.RoomPutOff, lin.RoomDone)
}

// findScheduled gives each item its commands. One with an id that no answer has may be for any item that has no answer.
func (v *conversations) findScheduled(calls []*call) {
	byID := map[uint64]*scheduled{}
	var unanswered []*scheduled
	for _, c := range calls {
		switch it := (&scheduled{call: c}); {
		case c.inRoom(lin.RoomEndStatus) && c.ok():
			byID[c.answer.Seq] = it
		case c.schedules() && c.ok():
			byID[c.answer.Seq] = it
			v.items = append(v.items, it)
		case c.schedules() && c.unknown():
			unanswered = append(unanswered, it)
			v.items = append(v.items, it)
		}
	}
	for _, c := range calls {
		v.renames = v.renames || (c.isAdmin(lin.AdminRenameUserGroup) && !c.refused())
		if c.inRoom(lin.RoomDeliver, lin.RoomTell) {
			v.seesLog = true
			v.identify(c.answer.Room, cmp.Or(between(c.Conv...), object{room: c.answer.Room}))
		}
		if !c.namesItem() || c.refused() {
			continue
		}
		named := unanswered
		if it := byID[c.Seq]; it != nil {
			named = []*scheduled{it}
			v.identify(c.answer.Room, v.target(it, c.answer.Room))
		}
		for _, it := range named {
			it.commands = append(it.commands, c)
		}
	}
}

// target is the conversation of an item, given its id. It is the zero object if the history does not show it.
func (v *conversations) target(it *scheduled, id uint64) object {
	switch writer := v.uids[it.Dev]; {
	case it.inRoom(lin.RoomRemindMe):
		return between(writer)
	case lower(it.To) == "#parley" || it.unknown():
		return object{}
	case it.namesRoom():
		return object{room: id}
	default:
		return between(writer, v.partner(it.call))
	}
}

func (o object) isWithOneself() bool { return o.low != 0 && o.low == o.high }

// onlyNames gives by id the names of the rooms that a call has created, and none may have renamed. Imported rooms are
// left out, because a later export renames them without such a call.
func onlyNames(calls []*call) map[uint64]string {
	names := map[uint64]string{}
	for _, c := range calls {
		if c.inRoom(lin.RoomCreate, lin.RoomCreatePrivate) && c.answer.Room != 0 && c.ok() && isPlainRoomName(c.To) {
			names[c.answer.Room] = lower(c.To)
		}
	}
	for _, c := range calls {
		switch id := cmp.Or(c.answer.Room, c.Room); {
		case !c.inRoom(lin.RoomRename) || c.refused():
		case id == 0: // it may have renamed any room
			return nil
		default:
			delete(names, id)
		}
	}
	return names
}

// isPlainRoomName leaves out names beyond ASCII, which servers compare by rules that this model lacks.
func isPlainRoomName(name string) bool {
	return strings.HasPrefix(name, "#") && !strings.ContainsFunc(name, func(r rune) bool {
		return r > unicode.MaxASCII
	})
}

// namesOtherRoom says that an item is for a name that a room has never had.
func (v *conversations) namesOtherRoom(it *scheduled, o object) bool {
	name := v.onlyName[o.room]
	return name != "" && isPlainRoomName(it.To) && lower(it.To) != name
}

// mayGoInto says whether an item may be for a conversation. Any name may lead to a room that may have been renamed.
func (v *conversations) mayGoInto(it *scheduled, o object) bool {
	switch {
	case it.inRoom(lin.RoomRemindMe):
		return o.isWithOneself() && v.mayBeBetween(it.call, o.low, o.low)
	case it.namesRoom():
		return o.room != 0 && (it.Room == 0 || it.Room == o.room) && !v.namesOtherRoom(it, o)
	}
	return o.low != 0 && (v.mayBeBetween(it.call, o.low, o.high) || v.mayBeBetween(it.call, o.high, o.low))
}

// message is what an item is delivered as, if it has that text.
func (v *conversations) message(it *scheduled, text string) message {
	switch {
	case it.inRoom(lin.RoomSchedule):
		return message{author: v.uids[it.Dev], text: text, renamed: v.renames}
	case it.inRoom(lin.RoomRemind):
		return message{author: v.uids[it.Dev], text: "Reminder: " + text, renamed: v.renames}
	case it.Seq == 0:
		return message{author: servers, text: "Reminder: " + text}
	case text != "":
		text = ": " + text
	}
	return message{author: servers, prefix: "Reminder about ", text: text}
}

func (v *conversations) mayBeDeliveredAs(it *scheduled, shown message) bool {
	return shown.matches(v.message(it, it.Body)) ||
		slices.ContainsFunc(it.commands, func(c *call) bool {
			return c.changesText() && shown.matches(v.message(it, c.Body))
		})
}

// include gives a partition the calls of an item, but for its deliveries in other conversations.
func (v *conversations) include(it *scheduled, p *partition) {
	if slices.Contains(it.in, p) {
		return
	}
	it.in = append(it.in, p)
	p.add(it.call, operation{kind: schedule, item: it.ID, messages: []message{v.message(it, it.Body)},
		repeats: it.Repeats}, it.unknown())
	for _, c := range it.commands {
		op := operation{kind: change, item: it.ID, repeats: c.Repeats, setsTime: c.changesTime()}
		optional := c.unknown() || it.unknown()
		switch {
		case c.delivers():
			op.kind = deliver
			op.number = c.answer.Seq
			op.unanswered = c.unknown()
			if c.inRoom(lin.RoomDeliver) && c.Body != "" {
				op.messages = []message{{text: c.Body}}
			}
			optional = optional || v.of(c) != p.object
		case c.changesText():
			op.messages = []message{v.message(it, c.Body)}
		case c.inRoom(lin.RoomPutOff):
			op.kind = putOff
		case c.inRoom(lin.RoomCancel):
			op.kind = cancel
		case c.inRoom(lin.RoomDone):
			op.kind = markDone
		}
		if endsItem := op.kind == cancel || op.kind == markDone; !optional || !endsItem {
			p.add(c, op, optional)
		}
	}
}

// sortScheduled adds items and their deliveries to the partitions, which must have all other operations.
func (v *conversations) sortScheduled(all *partitions) {
	for _, it := range v.items {
		for _, c := range it.commands {
			if o := v.of(c); c.delivers() && o != (object{}) && !v.namesOtherRoom(it, o) {
				v.include(it, all.of(o))
			}
		}
	}
	for _, p := range all.list {
		for _, number := range slices.Sorted(maps.Keys(p.shown)) {
			if !p.given[number] && len(v.items) > 0 {
				v.explain(p, p.shown[number])
			}
		}
	}
	for _, p := range all.list {
		if len(v.items) > 0 && p.hasGaps() {
			v.fillGaps(p)
		}
	}
}

// explain adds the delivery of a message on a page, or of a notice, if nothing else can have sent it.
func (v *conversations) explain(p *partition, shown message) {
	by := p.end
	for _, e := range p.entries {
		if !e.optional && e.number >= shown.number {
			by = min(by, e.call.to)
		}
	}
	isNotice := p.isWithOneself() && shown.matches(notice)
	sources := slices.DeleteFunc(slices.Clone(v.items), func(it *scheduled) bool {
		if isNotice {
			return it.from > by || !v.mayWrite(it, p.low) || !it.mayBeToldIn(shown.text)
		}
		return it.from > by || !v.mayGoInto(it, p.object) || !v.mayBeDeliveredAs(it, shown)
	})
	maySendToo := func(e *entry) bool { return e.optional && e.kind == send && shown.matches(e.messages[0]) }
	switch {
	case len(sources) == 0 || v.seesLog:
	case isNotice:
		p.add(sources[0].byServers(by), operation{kind: send, number: shown.number, messages: []message{notice}}, false)
	case len(sources) == 1 && !slices.ContainsFunc(p.entries, maySendToo) &&
		!slices.ContainsFunc(sources[0].commands, v.isUnplaced):
		v.include(sources[0], p)
		sources[0].delivered++
		p.add(sources[0].byServers(by), operation{kind: deliver, item: sources[0].ID, number: shown.number}, false)
	}
}

// notice is the message about items that were late, have failed or are held.
var notice = message{author: servers, prefix: "Scheduled "}

// mayBeToldIn says whether the item may be the first that a notice names.
func (it *scheduled) mayBeToldIn(text string) bool {
	words := append(strings.Fields(text), "", "", "")
	return it.unknown() || strings.TrimSuffix(words[2], ",") == strconv.FormatUint(it.answer.Seq, 10)
}

func (v *conversations) mayWrite(it *scheduled, uid uint64) bool {
	return v.uids[it.Dev] == 0 || v.uids[it.Dev] == uid
}

// isUnplaced says that a call may have delivered an item, and that nothing says where.
func (v *conversations) isUnplaced(c *call) bool { return c.delivers() && v.of(c) == object{} }

// byServers stands for what the servers do with an item, between its call and a time.
func (it *scheduled) byServers(by int64) *call {
	return &call{Event: lin.Event{ID: it.ID, Dev: lin.Operator}, from: it.from, to: by}
}

// mostUnseen bounds the optional deliveries of one item. The search would not get through so many.
const mostUnseen = 1000

// fillGaps adds optional deliveries and notices for the numbers that are still open.
func (v *conversations) fillGaps(p *partition) {
	var shown []message
	for number, m := range p.shown {
		if !p.given[number] {
			shown = append(shown, m)
		}
	}
	unseen := int(min(p.highest-uint64(min(len(p.given)+len(shown), int(p.highest))), mostUnseen))
	notices := unseen
	added := map[family]int{}
	for _, it := range v.items {
		for ; notices > 0 && p.isWithOneself() && v.mayWrite(it, p.low) && !v.seesLog; notices-- {
			p.add(it.byServers(0), operation{kind: send, messages: []message{notice}, unanswered: true}, true)
		}
		if !v.mayGoInto(it, p.object) {
			continue
		}
		wanted := len(slices.DeleteFunc(slices.Clone(shown), func(m message) bool {
			return !v.mayBeDeliveredAs(it, m)
		}))
		f := it.family(wanted > 0)
		if ids := v.named[lower(it.To)]; !it.namesRoom() || len(ids) == 0 || slices.Contains(ids, p.room) {
			wanted += unseen
		}
		if wanted > 0 && slices.ContainsFunc(it.commands, v.isUnplaced) {
			v.include(it, p)
		}
		for n := min(wanted-added[f], it.deliveriesLeft()); n > 0 && !v.seesLog; n-- {
			added[f]++
			v.include(it, p)
			p.add(it.byServers(0), operation{kind: deliver, item: it.ID, unanswered: true}, true)
		}
	}
}

// A family is items that no answer tells apart. Whatever one of them explains, an earlier one does too.
type family struct {
	single                 *scheduled // an item that is like no other
	device, kind, to, text string
}

func (it *scheduled) family(textIsShown bool) family {
	f := family{device: it.Dev, kind: it.Kind, to: it.To}
	if it.unknown() || it.Repeats || it.Seq != 0 || len(it.commands) > 0 {
		f.single = it
	}
	if textIsShown {
		f.text = it.Body
	}
	return f
}

// deliveriesLeft is how often the item may have been delivered, beyond the times that it surely was.
func (it *scheduled) deliveriesLeft() int {
	left := 1 - it.delivered
	for _, c := range append([]*call{it.call}, it.commands...) {
		switch {
		case c.Repeats:
			return mostUnseen
		case c.inRoom(lin.RoomPutOff):
			left++
		case it.ok() && c.ok() && (c.delivers() || c.inRoom(lin.RoomCancel)):
			left--
		}
	}
	return left
}
