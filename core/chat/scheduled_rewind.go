package chat

import (
	"fmt"

	"parley/core/row"
)

// If most clocks jump ahead, a recurring reminder is sent and moves on to an occurrence in the false future. Nothing
// can distinguish that from a long outage until the clocks return. From level Safeguards on, a reminder therefore
// remembers that it has leapt, and the leader proposes a Rewind if the date falls back.
//
// The date must also not be earlier than it was before the leap. So clocks that are wrongly far behind, as after a boot
// without a hardware clock, rewind nothing, and cause no duplicate when they are corrected.

// leapMs is how late an occurrence must be to count as a leap, and how far the date must fall back to undo one. A
// smaller jump cannot pass over an occurrence, and a smaller step back repeats nothing.
const leapMs = dayMs / 2

// leap records a suspected clock jump for a recurring reminder. It is zero unless an occurrence was at least leapMs
// late since the author last set the time.
type leap struct {
	before int64 // a date that the clocks had reached before the first such occurrence
	latest int64 // date of the last Fire
}

// leapAfter returns an item's leap after a Fire.
func (it *item) leapAfter(at Stamp) leap {
	switch {
	case it.leap != leap{}:
		return leap{it.leap.before, at.Date}
	case at.Level < Safeguards || !it.repeats() || at.Date-it.Due < leapMs:
		return leap{}
	case it.LastDue < it.Due:
		return leap{max(it.Created, it.LastDue), at.Date}
	}
	return leap{it.Created, at.Date}
}

func (v leap) isUndoneAt(date int64) bool { return v.before-leapMs <= date && date <= v.latest-leapMs }

func (it *item) mayRewind() bool         { return it.leap != leap{} && it.Due != 0 }
func (it *item) leapKey() dueKey         { return dueKey{it.leap.latest, uint64(it.ID)} }
func compareLeap(it *item, k dueKey) int { return it.leapKey().compare(k) }

// Rewind is the leader's command that returns a recurring reminder to its first occurrence after the entry's date. It
// does nothing unless the item still has that Version and Due, and the date undoes its leap.
type Rewind struct {
	Account UID
	ID      ScheduledID
	Version uint64
	Due     int64
	Next    int64 // 0 if the leader does not know the zone, so the reminder becomes due and fails
}

func (Rewind) info() Info {
	return Info{Kind: 112, Name: "rewind", Level: Safeguards, From: FromLeader, Rate: Unlimited}
}

func (c Rewind) appendTo(b []byte) []byte {
	for _, n := range [...]uint64{uint64(c.Account), uint64(c.ID), c.Version, zigzag(c.Due), zigzag(c.Next)} {
		b = appendNumber(b, n)
	}
	return b
}

func (Rewind) decode(r *reader) Command {
	return Rewind{UID(r.number()), ScheduledID(r.number()), r.number(), unzigzag(r.number()), unzigzag(r.number())}
}

func (c Rewind) apply(s *State, x execution) {
	l := s.Schedules()
	found := l.find(c.Account, c.ID)
	isCurrent := found != nil && found.version == c.Version && found.Due == c.Due
	if !isCurrent || !found.mayRewind() || !found.leap.isUndoneAt(x.at.Date) {
		return
	}
	it := *found
	it.leap = leap{}
	if c.Next > max(x.at.Date, 0) {
		it.Due = min(it.Due, c.Next)
	} else { // a Fire fails for an unknown zone, which notifies the author
		it.Due = max(x.at.Date, 1)
	}
	l.put(it, x.out)
}

// Rewinds yields a command for each reminder whose leap a date undoes, and how the reminder repeats. The leader still
// has to set Next.
func (l Schedules) Rewinds(date int64) func(yield func(Rewind, Repeat) bool) {
	return func(yield func(Rewind, Repeat) bool) {
		for _, it := range following(l.s.agendas.leapt, dueKey{date + leapMs, 0}, compareLeap) {
			c := Rewind{Account: it.account, ID: it.ID, Version: it.version, Due: it.Due}
			if it.leap.isUndoneAt(date) && !yield(c, it.Repeat) {
				return
			}
		}
	}
}

// storedLeap is a row of leapTable, which extends the released table scheduled.
type storedLeap struct {
	account UID
	id      ScheduledID
	leap
}

func (v *storedLeap) columns(c *columns) {
	numberColumn(c, "account", &v.account)
	numberColumn(c, "id", &v.id)
	numberColumn(c, "earlier", &v.before)
	numberColumn(c, "latest", &v.latest)
}

var leapTable = &row.Table{Name: "scheduled_leap", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(storedLeap))}

var leapState = &table{
	Table: leapTable, check: checkedElsewhere, // validated on load
	forget:  func(*State, deletion) {}, // the rows are deleted with their items
	loadRow: loadLeap, salvage: salvagedAt(Safeguards, loadLeap),
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return leapRow(s.Schedules().find(UID(key[0]), ScheduledID(key[1])))
	},
	rows: func(s *State, each func(row.Row)) {
		for _, g := range s.agendas.all {
			for _, it := range g.items {
				if r, ok := leapRow(it); ok {
					each(r)
				}
			}
		}
	},
}

func leapRow(it *item) (_ row.Row, exists bool) {
	if it == nil || it.leap == (leap{}) {
		return row.Row{}, false
	}
	return rowOf(leapTable, &storedLeap{it.account, it.ID, it.leap}), true
}

// loadLeap completes an item that was just loaded, so only the indexes refer to the item yet.
func loadLeap(s *State, values []row.Value) error {
	var v storedLeap
	readRow(values, &v)
	l := s.Schedules()
	it := l.find(v.account, v.id)
	if it == nil || !it.repeats() || v.leap == (leap{}) {
		return fmt.Errorf("account %d has no recurring reminder %d that can have leapt", v.account, v.id)
	}
	l.unindex(it)
	it.leap = v.leap
	l.index(it)
	return nil
}

// touchLeap skips items without a leap, so that the table is not created below level Safeguards.
func (l Schedules) touchLeap(it *item) {
	if it.leap != (leap{}) {
		l.s.touchRow(leapTable, rowKey{uint64(it.account), uint64(it.ID)})
	}
}
