package chat

import (
	"cmp"
	"fmt"

	"parley/core/row"
)

// The daily limit bounds what one account adds to every server's disk. Apply counts, so the count survives whatever the
// rows survive, and the refusal is a recorded answer that no client repeats.

// DailyLimit means that the text would exceed the account's `daily-bytes` limit.
// Rejected: wait up to 24 hours for the limit to reset, or ask for a higher limit. Clients do not retry.
const DailyLimit Code = "E_DAILY_LIMIT"

const (
	dayNs = 24 * 3600 * second
	// rowBytes is about what a message's rows take beside its text.
	rowBytes = 128
	// eventBytes is about what each feed stores of a message. An abandoned device keeps that for months. A listed
	// mention takes as much.
	eventBytes = 10
)

// dayOfHooks is added to the uid of an account for the day that its hooks share. That one outlives the
// account, as they do.
const dayOfHooks UID = 1 << 62

// writingDay begins with the first text that an account writes after its last day has ended.
type writingDay struct {
	since int64 // cluster time
	bytes int64
}

// dailyCost is what a command counts for if it succeeds. What adds no text is free, so an account at its limit can
// still take messages back, leave and archive. Other limits bound what these commands store.
func (s *State) dailyCost(at Stamp, d *device, cmd Command, info *Info) int64 {
	if at.Level < Teams || info.Rate != Writing || s.settings.SendPerSec == 0 {
		return 0
	}
	if c, ok := cmd.(ChangeRoom); info.Bytes == 0 && !(ok && c.Op == SetTopic) { // removing a topic leaves a notice
		return s.announcementCost(d, cmd)
	}
	return int64(info.Bytes) + rowBytes
}

// applyWithinDay applies a command that costs so many bytes, if its caller has them left.
func (s *State) applyWithinDay(cmd Command, x execution, cost int64) {
	uid := x.caller().uid
	if day, ok := s.dayWith(x, uid, cost); ok {
		cmd.apply(s, x)
		s.keepDay(uid, day, x.out)
	}
}

func (s *State) presentDay(key UID, now int64) writingDay {
	if day, begun := s.days[key]; begun && now-day.since < dayNs {
		return day
	}
	return writingDay{since: now}
}

// dayWith gives the day of an account with so many bytes more, or refuses.
func (s *State) dayWith(x execution, uid UID, cost int64) (day writingDay, ok bool) {
	day = s.presentDay(uid, x.at.Time)
	if day.bytes += cost; day.bytes > s.limit(limitDailyBytes) {
		x.out.Result = s.refusedBy(limitDailyBytes, DailyLimit)
		return day, false
	}
	return day, true
}

// keepDay counts a command that has succeeded.
func (s *State) keepDay(uid UID, day writingDay, out *Outcome) {
	if out.Result.Code == OK {
		// known only now, so the last text of a day may overdraw
		day.bytes += eventBytes * int64(len(out.Events)+s.reachedMembers(out))
		s.days[uid] = day
		s.touchRow(writingDayTable, rowKey{uint64(uid)})
	}
}

var writingDayTable = &row.Table{Name: "writing_day", Key: 1, Hot: true, Later: true,
	Columns: numberColumns("account", "since", "bytes")}

var writingDayState = &table{
	Table: writingDayTable, rowAt: (*State).dayAt, check: checkedElsewhere, // when they are loaded
	loadRow: (*State).loadDay, salvage: salvagedAtTeams((*State).loadDay),
	rows: func(s *State, each func(row.Row)) {
		for _, kind := range [...]UID{0, dayOfUploads, dayOfHooks} {
			for _, a := range s.accounts {
				if r, ok := s.dayAt(rowKey{uint64(a.uid | kind)}); ok {
					each(r)
				}
			}
		}
	},
	forget: func(s *State, d deletion) {
		for _, key := range [...]UID{d.account.uid, d.account.uid | dayOfUploads} {
			if _, begun := s.days[key]; begun {
				delete(s.days, key)
				s.touchRow(writingDayTable, rowKey{uint64(key)})
			}
		}
	},
}

func (s *State) dayAt(key rowKey) (row.Row, bool) {
	day, begun := s.days[UID(key[0])]
	if !begun {
		return row.Row{}, false
	}
	return numberRow(writingDayTable, key[0], uint64(day.since), uint64(day.bytes)), true
}

func (s *State) loadDay(v []row.Value) error {
	uid := UID(v[0].Int)
	kind := cmp.Or(uid&dayOfHooks, uid&dayOfUploads)
	if a := s.byUID(uid &^ kind); a == nil || (a.ended != 0 && kind != dayOfHooks) || v[2].Int < 1 {
		return fmt.Errorf("no living account %d that can have written %d bytes", v[0].Int, v[2].Int)
	}
	s.days[uid] = writingDay{v[1].Int, v[2].Int}
	return nil
}
