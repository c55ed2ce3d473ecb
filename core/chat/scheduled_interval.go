package chat

import (
	"fmt"

	"parley/core/row"
)

// scheduledTable was released without columns for Repeat.Interval and Repeat.Phase. An item that has an interval
// therefore has a second row in intervalTable, which is written and deleted together with the first.

// storedInterval is the database row that makes a reminder recur only every nth week or month.
type storedInterval struct {
	account         UID
	id              ScheduledID
	interval, phase uint8
}

func (v *storedInterval) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("id", &v.id)
	c.number("interval", &v.interval)
	c.number("phase", &v.phase)
}

var intervalTable = &row.Table{Name: "scheduled_interval", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(storedInterval))}

var intervalState = &table{
	// These rows are validated together with their reminders.
	Table: intervalTable, check: checkedElsewhere,
	// Deleting an account needs no work here, because these rows are deleted with their reminders.
	forget:  func(*State, deletion) {},
	loadRow: loadInterval, salvage: salvagedAt(Level11, loadInterval),
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return intervalRow(s.schedules.find(UID(key[0]), ScheduledID(key[1])))
	},
	rows: func(s *State, each func(row.Row)) {
		for _, g := range s.schedules.all {
			for _, it := range g.items {
				if r, ok := intervalRow(it); ok {
					each(r)
				}
			}
		}
	},
	restore: restoresSchedules,
}

func intervalRow(it *scheduledItem) (_ row.Row, exists bool) {
	if it == nil || it.Repeat.Interval == 0 {
		return row.Row{}, false
	}
	return rowOf(intervalTable, &storedInterval{it.account, it.ID, it.Repeat.Interval, it.Repeat.Phase}), true
}

// loadInterval adds the recurrence interval to a reminder that was just loaded. Modifying the reminder in place is
// safe, because it is not shared yet.
func loadInterval(s *State, values []row.Value) error {
	var v storedInterval
	readRow(values, &v)
	it := s.schedules.find(v.account, v.id)
	if it == nil {
		return fmt.Errorf("account %d has no scheduled item %d for an interval", v.account, v.id)
	}
	repeat := it.Repeat
	repeat.Interval = v.interval
	repeat.Phase = v.phase
	if v.interval == 0 || !repeat.isValid() {
		return fmt.Errorf("scheduled item %d cannot have the interval %d with phase %d", v.id, v.interval, v.phase)
	}
	it.Repeat = repeat
	return nil
}

// touchInterval marks a reminder's interval row as changed. It skips reminders without an interval, so that the table
// is not created below feature level 11.
func (l *Schedules) touchInterval(it *scheduledItem) {
	if it.Repeat.Interval != 0 {
		l.s.touchRow(intervalTable, rowKey{uint64(it.account), uint64(it.ID)})
	}
}
