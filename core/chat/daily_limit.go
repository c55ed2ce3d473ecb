package chat

import (
	"cmp"
	"fmt"

	"parley/core/row"
)

// The daily limit bounds how much one account can add to the servers' disks. Apply does the accounting, so the usage is
// as durable as the rows, and exceeding the limit is a recorded result that clients do not retry.

// dailyLimit tracks how much of its daily write limit each account has used.
type dailyLimit struct {
	s *State

	usage map[UID]writingDay // of living accounts; looked up only
}

// DailyLimit means that the text would exceed the account's `daily-bytes` limit.
// Rejected: wait up to 24 hours for the limit to reset, or ask for a higher limit. Clients do not retry.
const DailyLimit Code = "E_DAILY_LIMIT"

const (
	dayNs = 24 * 3600 * second
	// rowBytes is the approximate storage overhead of a message, excluding its text.
	rowBytes = 128
	// eventBytes is the approximate size of the event that a message adds to each recipient's feed, where an abandoned
	// device can keep it for months. A row in a mention list has a similar size.
	eventBytes = 10
)

// hookUsageBit is ORed into an account's UID to form the key under which the daily usage of all its webhooks is
// counted. Like the webhooks, that usage outlives the account.
const hookUsageBit UID = 1 << 62

// writingDay counts the bytes that an account has written in its current 24-hour window, for the daily limit. A window
// starts with the first write after the previous one ended.
type writingDay struct {
	windowStart int64 // cluster time at which the window started
	bytes       int64
}

// dailyCost returns the bytes charged to the daily limit if a command succeeds. Commands that add no text are free, so
// an account at its limit can still delete messages, leave rooms and archive them. Other limits bound what those
// commands store. The exception is an invitation to a private room (see membershipNoticeCost).
func (s *State) dailyCost(at Stamp, d *device, cmd Command, info *Info) int64 {
	if at.Level < levelDailyLimit || info.Rate != Writing || s.settings.SendPerSec == 0 {
		return 0
	}
	if c, ok := cmd.(ChangeRoom); info.Bytes == 0 && !(ok && c.Op == SetTopic) { // removing a topic posts a notice
		return s.membershipNoticeCost(d, cmd)
	}
	return int64(info.Bytes) + rowBytes
}

// applyWithinDay applies a command and charges cost bytes, or rejects it if that would exceed the caller's daily limit.
func (dl *dailyLimit) applyWithinDay(cmd Command, x execution, cost int64) {
	uid := x.caller().uid
	if day, ok := dl.projectedUsage(x, uid, cost); ok {
		cmd.apply(dl.s, x)
		dl.save(uid, day, x.out)
	}
}

func (dl *dailyLimit) current(key UID, now int64) writingDay {
	if day, begun := dl.usage[key]; begun && now-day.windowStart < dayNs {
		return day
	}
	return writingDay{windowStart: now}
}

// projectedUsage returns an account's daily usage plus cost. If that exceeds the limit, it sets the error result and
// returns false.
func (dl *dailyLimit) projectedUsage(x execution, uid UID, cost int64) (day writingDay, ok bool) {
	day = dl.current(uid, x.at.Time)
	if day.bytes += cost; day.bytes > dl.s.limit(limitDailyBytes) {
		x.out.Result = dl.s.limitError(limitDailyBytes, DailyLimit)
		return day, false
	}
	return day, true
}

// save stores the daily usage if the command succeeded.
func (dl *dailyLimit) save(uid UID, day writingDay, out *Outcome) {
	if out.Result.Code == OK {
		// The fan-out is known only now, so the last message of a day may exceed the limit.
		day.bytes += eventBytes * int64(len(out.Events)+dl.s.broadcastMentionFanout(out))
		dl.put(uid, day)
	}
}

func (dl *dailyLimit) put(key UID, day writingDay) {
	dl.usage[key] = day
	dl.s.touchRow(dailyUsageTable, rowKey{uint64(key)})
}

var dailyUsageTable = &row.Table{Name: "writing_day", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedDailyUsage))}

// storedDailyUsage is a row of dailyUsageTable.
type storedDailyUsage struct {
	account UID
	writingDay
}

func (v *storedDailyUsage) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("since", &v.windowStart)
	c.number("bytes", &v.bytes)
}

var writingDayState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: dailyUsageTable, rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.dailyLimit.rowAt(key) },
	check:   checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.dailyLimit.load(v) }, level: Teams,
	rows: func(s *State, each func(row.Row)) {
		for _, kind := range [...]UID{0, uploadUsageBit, hookUsageBit} {
			for _, a := range s.accounts {
				if r, ok := s.dailyLimit.rowAt(rowKey{uint64(a.uid | kind)}); ok {
					each(r)
				}
			}
		}
	},
	forget: func(s *State, d deletion) {
		for _, key := range [...]UID{d.account.uid, d.account.uid | uploadUsageBit} {
			if _, begun := s.dailyLimit.usage[key]; begun {
				delete(s.dailyLimit.usage, key)
				s.touchRow(dailyUsageTable, rowKey{uint64(key)})
			}
		}
	},
	restore: restoresAsInBackup,
}

func (dl *dailyLimit) rowAt(key rowKey) (row.Row, bool) {
	day, begun := dl.usage[UID(key[0])]
	if !begun {
		return row.Row{}, false
	}
	return rowOf(dailyUsageTable, &storedDailyUsage{UID(key[0]), day}), true
}

func (dl *dailyLimit) load(v []row.Value) error {
	var stored storedDailyUsage
	readRow(v, &stored)
	uid := stored.account
	kind := cmp.Or(uid&hookUsageBit, uid&uploadUsageBit)
	if a := dl.s.byUID(uid &^ kind); a == nil || (a.ended != 0 && kind != hookUsageBit) || stored.bytes < 1 {
		return fmt.Errorf("no living account %d that can have written %d bytes", stored.account, stored.bytes)
	}
	dl.usage[uid] = stored.writingDay
	return nil
}
