package chat

import (
	"fmt"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// If most clocks jump ahead, a recurring reminder is sent and advances to an occurrence that is too far in the future.
// Until the clocks are corrected, the jump looks like a long outage. From feature level 11 on, a reminder
// therefore records a suspected jump (scheduledItem.suspectedJump), and the leader proposes a Rewind if the date moves
// back.
//
// A Rewind also requires a date that is at most clockJumpMs earlier than the date before the jump. Clocks that are far
// behind, as after a boot without a hardware clock, therefore rewind nothing, and cause no duplicate when they are
// corrected.

// clockJumpMs is how late an occurrence must be to count as a clock jump, and how far the date must move back to undo
// one. A smaller jump cannot skip an occurrence, and a smaller step back repeats nothing.
const clockJumpMs = dayMs / 2

// clockJump records a suspected clock jump for a recurring reminder. It is zero unless an occurrence was at least
// clockJumpMs late since the author last set the time.
type clockJump struct {
	dateBeforeJump int64 // a date that the clocks had reached before the first such occurrence
	lastFiredDate  int64 // date of the last Fire
}

// clockJumpAfter returns the suspected clock jump that a reminder should record after it has been sent at the given
// time, or the zero value if there is none.
func (it *scheduledItem) clockJumpAfter(at Stamp) clockJump {
	switch {
	case it.suspectedJump != clockJump{}:
		return clockJump{it.suspectedJump.dateBeforeJump, at.Date}
	case at.Level < levelClockRewind || !it.repeats() || at.Date-it.Due < clockJumpMs:
		return clockJump{}
	case it.LastDue < it.Due:
		return clockJump{max(it.Created, it.LastDue), at.Date}
	}
	return clockJump{it.Created, at.Date}
}

func (v clockJump) isUndoneAt(date int64) bool {
	return v.dateBeforeJump-clockJumpMs <= date && date <= v.lastFiredDate-clockJumpMs
}

func (it *scheduledItem) mayRewind() bool { return it.suspectedJump != clockJump{} && it.Due != 0 }
func (it *scheduledItem) clockJumpKey() dueKey {
	return dueKey{it.suspectedJump.lastFiredDate, uint64(it.ID)}
}
func compareClockJump(it *scheduledItem, k dueKey) int { return it.clockJumpKey().compare(k) }

// Rewind is the leader command that moves a recurring reminder back to its first occurrence after the entry's date. It
// does nothing unless the item still has this Version and Due, and the date shows that the clock jump was undone.
type Rewind struct {
	Account UID
	ID      ScheduledID
	Version uint64
	Due     int64
	Next    int64 // 0 if the leader does not know the zone, so the reminder becomes due and fails
}

func (Rewind) info() Info {
	return Info{Kind: 112, Name: "rewind", Level: Level11, From: FromLeader, Rate: Unlimited}
}

func (c Rewind) fields(v *codec.Visitor) Command {
	v.Number(&c.Account)
	v.Number(&c.ID)
	v.Number(&c.Version)
	v.Signed(&c.Due, &c.Next)
	return c
}

func (c Rewind) apply(s *State, x execution) {
	l := &s.schedules
	found := l.find(c.Account, c.ID)
	isCurrent := found != nil && found.version == c.Version && found.Due == c.Due
	if !isCurrent || !found.mayRewind() || !found.suspectedJump.isUndoneAt(x.at.Date) {
		return
	}
	it := *found
	it.suspectedJump = clockJump{}
	if c.Next > max(x.at.Date, 0) {
		it.Due = min(it.Due, c.Next)
	} else { // a Fire fails for an unknown zone, which notifies the author
		it.Due = max(x.at.Date, 1)
	}
	l.put(it, x.out)
}

// Rewinds yields a Rewind and the recurrence for each reminder whose clock jump is undone at a date. The leader still
// has to set Next.
func (l *Schedules) Rewinds(date int64) func(yield func(Rewind, Repeat) bool) {
	return func(yield func(Rewind, Repeat) bool) {
		for _, it := range sortedAfter(l.clockJumpReminders, dueKey{date + clockJumpMs, 0}, compareClockJump) {
			c := Rewind{Account: it.account, ID: it.ID, Version: it.version, Due: it.Due}
			if it.suspectedJump.isUndoneAt(date) && !yield(c, it.Repeat) {
				return
			}
		}
	}
}

// storedClockJump is the database row of a reminder's suspected clock jump. It has its own table because scheduledTable
// was released without these columns.
type storedClockJump struct {
	account UID
	id      ScheduledID
	clockJump
}

func (v *storedClockJump) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("id", &v.id)
	c.number("earlier", &v.dateBeforeJump)
	c.number("latest", &v.lastFiredDate)
}

var clockJumpTable = &row.Table{Name: "scheduled_leap", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(storedClockJump))}

var leapState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: clockJumpTable, check: checkedElsewhere,
	// Deleting an account needs no work here, because these rows are deleted with their reminders.
	forget:  func(*State, deletion) {},
	loadRow: loadClockJump, salvage: salvagedAt(Level11, loadClockJump),
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return clockJumpRow(s.schedules.find(UID(key[0]), ScheduledID(key[1])))
	},
	rows: func(s *State, each func(row.Row)) {
		for _, g := range s.schedules.all {
			for _, it := range g.items {
				if r, ok := clockJumpRow(it); ok {
					each(r)
				}
			}
		}
	},
	restore: restoresAsInBackup,
}

func clockJumpRow(it *scheduledItem) (_ row.Row, exists bool) {
	if it == nil || it.suspectedJump == (clockJump{}) {
		return row.Row{}, false
	}
	return rowOf(clockJumpTable, &storedClockJump{it.account, it.ID, it.suspectedJump}), true
}

// loadClockJump adds the suspected clock jump to a reminder that was just loaded. Modifying the reminder in place is
// safe, because only the indexes refer to it so far.
func loadClockJump(s *State, values []row.Value) error {
	var v storedClockJump
	readRow(values, &v)
	l := &s.schedules
	it := l.find(v.account, v.id)
	if it == nil || !it.repeats() || v.clockJump == (clockJump{}) {
		return fmt.Errorf("account %d has no recurring reminder %d that can have leapt", v.account, v.id)
	}
	l.unindex(it)
	it.suspectedJump = v.clockJump
	l.index(it)
	return nil
}

// touchClockJump marks a reminder's clock jump row as changed. It skips reminders without a jump, so that the table is
// not created below feature level 11.
func (l *Schedules) touchClockJump(it *scheduledItem) {
	if it.suspectedJump != (clockJump{}) {
		l.s.touchRow(clockJumpTable, rowKey{uint64(it.account), uint64(it.ID)})
	}
}
