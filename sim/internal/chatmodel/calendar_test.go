package chatmodel

import (
	"testing"

	"parley/core/chat"
)

// The model's calendar matches times that were worked out separately. Day 0 is 1 January 2026, a Thursday. Sim/Berlin has
// winter time until 02:00 on day 3, and summer time until 03:00 on day 6.
func TestNextOccurrence(t *testing.T) {
	const firstDay = 20_454
	utc := func(day, hour, minute int64) int64 { return (firstDay+day)*dayMs + hour*hourMs + minute*minuteMs }
	daily := func(minute int) chat.Repeat {
		return chat.Repeat{Zone: "Sim/Berlin", Minute: minute, Days: chat.EveryDay}
	}
	for _, c := range []struct {
		name   string
		repeat chat.Repeat
		after  int64
		want   Occurrence
	}{
		{"strictly after", daily(9 * 60), utc(1, 8, 0), Occurrence{Date: utc(2, 8, 0)}},
		{"summer time", daily(9 * 60), utc(2, 8, 0), Occurrence{Date: utc(3, 7, 0)}},
		{"skipped", daily(150), utc(2, 12, 0), Occurrence{Date: utc(3, 1, 0), Skipped: true}},
		{"doubled", daily(150), utc(5, 12, 0), Occurrence{Date: utc(6, 0, 30), Doubled: true}},
		{"doubled only once", daily(150), utc(6, 0, 30), Occurrence{Date: utc(7, 1, 30)}},
		{"weekend", chat.Repeat{Zone: "UTC", Days: chat.WorkDays}, utc(1, 0, 0), Occurrence{Date: utc(4, 0, 0)}},
		{"short month", chat.Repeat{Zone: "UTC", MonthDay: 31}, utc(30, 0, 0), Occurrence{Date: utc(31+27, 0, 0)}},
		// Day 4 is a Monday, and begins week 2,923.
		{"odd weeks", chat.Repeat{Zone: "UTC", Days: chat.EveryDay, Interval: 2, Phase: 1}, utc(10, 0, 0),
			Occurrence{Date: utc(18, 0, 0)}},
		{"every March", chat.Repeat{Zone: "UTC", MonthDay: 1, Interval: 12, Phase: 2}, utc(59, 0, 0),
			Occurrence{Date: utc(365+59, 0, 0)}},
	} {
		if got := NextOccurrence(c.repeat, c.after); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
