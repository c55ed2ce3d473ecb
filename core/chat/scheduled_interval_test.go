package chat

import (
	"math/rand/v2"
	"testing"
	"time"

	"parley/core/row"
)

// A repetition with an interval agrees with a calendar that steps from its first date by whole weeks or months.
func TestIntervalsMatchACalendar(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	zones := []string{"Europe/Berlin", "America/Los_Angeles", "Pacific/Kiritimati", "Australia/Lord_Howe"}
	for range 200 {
		name := zones[random.IntN(len(zones))]
		zone, offsets := offsetsIn(t, name)
		hour := []int{0, 9, 23}[random.IntN(3)]
		first := time.Date(2027, time.Month(1+random.IntN(36)), 1+random.IntN(31), hour, 0, 0, 0, zone)
		r := Repeat{Zone: name, Minute: hour * 60, Days: 1 << first.Weekday(), Interval: uint8(2 + random.IntN(51))}
		nth := func(n int) time.Time { return first.AddDate(0, 0, 7*n*int(r.Interval)) }
		if random.IntN(2) == 0 {
			r = Repeat{Zone: name, Minute: hour * 60, MonthDay: first.Day(), Interval: uint8(2 + random.IntN(11))}
			nth = func(n int) time.Time {
				last := time.Date(first.Year(), first.Month()+time.Month(n*int(r.Interval)+1), 0, hour, 0, 0, 0, zone)
				return last.AddDate(0, 0, min(0, first.Day()-last.Day()))
			}
		}
		r = r.AlignedTo(first)
		for n := 1; n < 12; n++ {
			if got := r.Next(nth(n-1).UnixMilli(), offsets); got != nth(n).UnixMilli() {
				t.Fatalf("%+v after %v: got %v, want %v", r, nth(n-1), time.UnixMilli(got).In(zone), nth(n))
			}
		}
	}
}

// An interval needs level 11, is stored with its item, and is deleted when the item loses it or ends.
func TestIntervalIsStoredWithItsItem(t *testing.T) {
	w := withSchedules(t)
	rows := func() (n int) {
		intervalState.rows(w.reload(), func(row.Row) { n++ })
		return n
	}
	weekly := Repeat{Zone: "UTC", Days: WorkDays}
	c := Schedule{Kind: Reminder, Body: "sprint", Repeat: Repeat{Zone: "UTC", Days: WorkDays, Interval: 2, Phase: 1}}
	equal(t, "level", LevelOf(c), Level11)
	equal(t, "level without an interval", LevelOf(Schedule{Repeat: weekly}), Level10)
	id := w.schedule(c)
	equal(t, "rows", rows(), 1)
	for _, step := range []struct {
		repeat Repeat
		rows   int
	}{{weekly, 0}, {c.Repeat, 1}} {
		w.must(dev("ada"), ChangeScheduled{ID: id, Parts: ScheduledTime, Due: w.at.Date + dayMs, Repeat: step.repeat})
		equal(t, "rows after a change", rows(), step.rows)
	}
	w.must(dev("ada"), ManageScheduled{ID: id, Op: CancelScheduled})
	equal(t, "rows after cancelling", rows(), 0)
	w.schedule(c)
	w.operated(DeleteUser{Name: "ada", UID: w.uid("ada")}, OK)
	equal(t, "rows after deleting the account", rows(), 0)
}

// An interval is at most a year, and its phase is below it.
func TestInvalidIntervals(t *testing.T) {
	for _, r := range []Repeat{
		{Days: 1, Interval: 1}, {Days: 1, Interval: 53}, {MonthDay: 1, Interval: 13},
		{Days: 1, Phase: 1}, {Days: 1, Interval: 2, Phase: 2},
	} {
		r.Zone = "UTC"
		equal(t, "valid", r.isValid(), false)
	}
}
