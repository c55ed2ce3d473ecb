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
	untold          bool // a notice about it may come
}

// scheduledFlaws are those of a naive server that schedules.
var scheduledFlaws = []string{
	"a delivery keeps its item", "a cancellation keeps its item", "a change keeps the old text",
	"a user group takes no name",
}

// doItem executes a call about an item. pos is the id of a new one.
func (n *naive) doItem(c *Event, d *naiveDevice, pos uint64) Event {
	it, there := n.items[c.Seq]
	switch {
	case c.Kind == RoomSchedule && n.names[n.key(c.To)] == 0:
		return refusedWith("E_NO_SUCH_USER")
	case c.Kind == RoomSchedule:
		n.items[pos] = naiveItem{writer: d.uid, partner: n.names[n.key(c.To)], to: c.To, body: c.Body, untold: true}
		return Event{E: OK, Seq: pos}
	case !there || it.gone || it.writer != d.uid:
		return refusedWith("E_GONE")
	case c.Kind == RoomSendNow:
		a := n.deliver(c.Seq, pos)
		if a.E == OK {
			it = n.items[c.Seq]
			it.untold = false
			n.items[c.Seq] = it
			a.Room = n.convs[convOf(a.Conv)][0].Pos
			a.Conv = nil
		}
		return a
	case c.Kind == RoomCancel:
		it.gone = n.flaw != "a cancellation keeps its item"
		it.untold = false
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

const naiveNotice = "Scheduled message %d is late"

// tell writes the notice about an item, which may come once.
func (n *naive) tell(id, pos uint64) Event {
	it := n.items[id]
	if n.users[it.writer].deleted {
		return refusedWith("E_NO_SUCH_USER")
	}
	it.untold = false
	n.items[id] = it
	own := convID{it.writer}
	n.convs[own] = append(n.convs[own],
		Row{Seq: uint64(len(n.convs[own])) + 1, Pos: pos, Body: fmt.Sprintf(naiveNotice, id)})
	return Event{E: OK}
}

// A naiveDuty is something that a server may do by itself.
type naiveDuty struct {
	do func(n *naive, id, pos uint64) Event
	id uint64
}

func (n *naive) duties() (list []naiveDuty) {
	for _, id := range slices.Sorted(maps.Keys(n.items)) {
		if !n.items[id].gone {
			list = append(list, naiveDuty{(*naive).deliver, id})
		}
		if n.items[id].untold {
			list = append(list, naiveDuty{(*naive).tell, id})
		}
	}
	return list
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

// fire lets the server deliver an item or a notice, now and then.
func (w *world) fire() {
	if duties := w.server.duties(); len(duties) > 0 && w.rng.IntN(8) == 0 {
		duty := duties[w.rng.IntN(len(duties))]
		w.pos++
		duty.do(w.server, duty.id, w.pos)
	}
}

// searchAfterDelivery is search behind any delivery or notice, which the brute force tries at every point.
func (b *brute) searchAfterDelivery(n *naive, done []bool) bool {
	return slices.ContainsFunc(n.duties(), func(duty naiveDuty) bool {
		b.left--
		next := n.clone()
		return b.left >= 0 && duty.do(next, duty.id, 0).E == OK && b.search(next, done)
	})
}

// itemIDs are those that a call which schedules may have got.
func (b *brute) itemIDs(n *naive, o *bruteOp) []uint64 {
	ids := []uint64{1<<40 + o.call.ID}
	for _, other := range b.ops {
		ids = append(ids, other.call.Seq)
		for i := 0; other.ans != nil && i < len(other.ans.Rows); i++ {
			var told uint64
			_, _ = fmt.Sscanf(other.ans.Rows[i].Body, naiveNotice, &told) // it stays 0 for another text
			ids = append(ids, told)
		}
	}
	slices.Sort(ids)
	if o.ans != nil && o.ans.Code == "" {
		ids = []uint64{o.ans.Seq}
	}
	return slices.DeleteFunc(slices.Compact(ids), func(id uint64) bool { return id == 0 || n.items[id].writer != 0 })
}
