package chat

import (
	"fmt"

	"parley/core/row"
)

const allDays = 1<<7 - 1

// NoQuietDays is the QuietDays value with which a SetNotify clears the quiet days but keeps quiet hours.
const NoQuietDays = 1 << 7

// quietDaysAfter returns the quiet days after a SetNotify. It keeps the current days if only hours are given, because
// clients of release 0.3 do not know about days. Clearing the hours also clears the days.
func quietDaysAfter(days uint8, given *NotifySettings) uint8 {
	switch {
	case given.QuietDays == NoQuietDays:
		return 0
	case given.QuietDays == 0 && given.QuietFrom != given.QuietTo:
		return days
	}
	return given.QuietDays
}

// isQuietDay reports whether a local time, in minutes since 1970, falls on a quiet day. 1 January 1970 was a Thursday.
func (n NotifySettings) isQuietDay(minute int64) bool {
	const (
		week     = 7 * dayMin
		thursday = 4 * dayMin
	)
	weekday := (minute%week + week + thursday) % week / dayMin
	return n.QuietDays>>weekday&1 != 0
}

// quietDaysTable has a row for each account whose NotifySettings.QuietDays is not 0.
var quietDaysTable = &row.Table{Name: "quiet_days", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedQuietDays))}

// storedQuietDays is a row of quietDaysTable.
type storedQuietDays struct {
	account UID
	days    int64
}

func (v *storedQuietDays) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("days", &v.days)
}

var quietDaysState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: quietDaysTable, forget: notifySettingState.forget, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.notifications.loadQuietDays(v) }, level: Upkeep,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		days := s.notifications.Settings(UID(key[0])).QuietDays
		return rowOf(quietDaysTable, &storedQuietDays{UID(key[0]), int64(days)}), days != 0
	},
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			if days := a.notifying().settings.QuietDays; days != 0 {
				each(rowOf(quietDaysTable, &storedQuietDays{a.uid, int64(days)}))
			}
		}
	},
	restore: restoresAsInBackup,
}

func (ns *Notifications) loadQuietDays(v []row.Value) error {
	var stored storedQuietDays
	readRow(v, &stored)
	a := ns.s.byUID(stored.account)
	days := stored.days
	if a == nil || a.ended != 0 || days < 1 || days > allDays {
		return fmt.Errorf("account %d cannot have the quiet days %d", stored.account, days)
	}
	a.editNotifying().settings.QuietDays = uint8(days)
	return nil
}
