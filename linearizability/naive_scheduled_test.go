package linearizability

import (
	"fmt"
	"maps"
	"slices"
)

// Scheduled messages and user groups in the naive model, in generated histories, and for the brute force.

// A naiveItem is a scheduled direct message. One that is gone stays, so that its id is not used again.
type naiveItem struct {
	writer, partner uint64
	to, body        string
	gone            bool
}

// scheduledFlaws are those of a naive server that schedules.
var scheduledFlaws = []string{
	"a delivery keeps its item", "a cancellation keeps its item", "a change keeps the old text", "a user group takes no name",
}

// doItem executes a call about an item. pos is the id of a new one.
func (n *naive) doItem(c *Event, d *naiveDevice, pos uint64) Event {
	it, there := n.items[c.Seq]
	switch {
	case c.Kind == RoomSchedule && n.names[n.key(c.To)] == 0:
		return refusedWith("E_NO_SUCH_USER")
	case c.Kind == RoomSchedule:
		n.items[pos] = naiveItem{writer: d.uid, partner: n.names[n.key(c.To)], to: c.To, body: c.Body}
		return Event{E: OK, Seq: pos}
	case !there || it.gone || it.writer != d.uid:
		return refusedWith("E_GONE")
	case c.Kind == RoomSendNow:
		a := n.deliver(c.Seq, pos)
		a.Conv = nil
		return a
	case c.Kind == RoomCancel:
		it.gone = n.flaw != "a cancellation keeps its item"
	case n.flaw != "a change keeps the old text":
		it.body = c.Body
	}
	n.items[c.Seq] = it
	return Event{E: OK, Seq: c.Seq}
}

// deliver sends an item that is not gone.
func (n *naive) deliver(id, pos uint64) Event {
	it := n.items[id]
	if n.users[it.writer].deleted || n.users[it.partner].deleted {
		return refusedWith("E_NO_SUCH_USER")
	}
	it.gone = n.flaw != "a delivery keeps its item"
	n.items[id] = it
	return n.doSend(&Event{To: it.to, Body: it.body}, &naiveDevice{uid: it.writer}, pos)
}

// waiting lists the items that are not gone.
func (n *naive) waiting() []uint64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(n.items)), func(id uint64) bool { return n.items[id].gone })
}

// doUserGroup creates a user group, or deletes it by its name.
func (n *naive) doUserGroup(c *Event) Event {
	switch {
	case c.Kind == AdminDeleteUserGroup && !n.groups[n.key(c.To)]:
		return refusedWith("E_NO_SUCH_USER_GROUP")
	case c.Kind == AdminDeleteUserGroup:
		delete(n.groups, n.key(c.To))
	case n.groups[n.key(c.Name)] || n.names[n.key(c.Name)] != 0:
		return refusedWith("E_NAME_TAKEN")
	default:
		n.groups[n.key(c.Name)] = true
	}
	return Event{E: OK}
}

// chooseScheduled makes e a call about an item or a user group. Some texts repeat.
func (w *world) chooseScheduled(e *Event) {
	w.body += uint64(w.rng.IntN(4))
	e.Op = OpRoom
	switch k := w.rng.IntN(10); {
	case k == 0:
		*e = Event{E: Inv, P: e.P, Dev: e.Dev, Op: OpAdmin, Kind: AdminCreateUserGroup, Name: w.other()}
	case k == 1:
		*e = Event{E: Inv, P: e.P, Dev: e.Dev, Op: OpAdmin, Kind: AdminDeleteUserGroup, To: w.other()}
	case k < 6 || len(w.items) == 0:
		e.Kind = RoomSchedule
		e.To = w.other()
	default:
		e.Kind = []string{RoomChangeText, RoomCancel, RoomSendNow}[w.rng.IntN(3)]
		e.Seq = w.items[len(w.items)-1-w.rng.IntN(min(2, len(w.items)))]
	}
	if e.Kind == RoomSchedule || e.Kind == RoomChangeText {
		e.Body = fmt.Sprintf("m%d", w.body)
	}
}

// fire lets the server deliver an item, now and then.
func (w *world) fire() {
	if waiting := w.server.waiting(); len(waiting) > 0 && w.rng.IntN(8) == 0 {
		w.pos++
		w.server.deliver(waiting[w.rng.IntN(len(waiting))], w.pos)
	}
}

// searchAfterDelivery is search behind the delivery of any item, which the brute force tries at every point.
func (b *brute) searchAfterDelivery(n *naive, done []bool) bool {
	return slices.ContainsFunc(n.waiting(), func(id uint64) bool {
		b.left--
		next := n.clone()
		return b.left >= 0 && next.deliver(id, 0).E == OK && b.search(next, done)
	})
}

// itemIDs are those that a call which schedules may have got.
func (b *brute) itemIDs(n *naive, o *bruteOp) []uint64 {
	ids := []uint64{1<<40 + o.call.ID}
	for _, other := range b.ops {
		if other.call.Op == OpRoom && other.call.Seq != 0 && !slices.Contains(ids, other.call.Seq) {
			ids = append(ids, other.call.Seq)
		}
	}
	if o.ans != nil && o.ans.Code == "" {
		ids = []uint64{o.ans.Seq}
	}
	return slices.DeleteFunc(ids, func(id uint64) bool { return n.items[id].writer != 0 })
}
