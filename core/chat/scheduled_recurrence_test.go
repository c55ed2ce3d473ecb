package chat

import (
	"testing"
	"time"
	_ "time/tzdata"
)

func offsetsIn(t testing.TB, name string) (*time.Location, func(int64) int) {
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone, func(date int64) int {
		_, seconds := time.UnixMilli(date).In(zone).Zone()
		return seconds
	}
}

// A repetition keeps its local time across summer time, skipped and doubled hours, and short months.
func TestRepeatNext(t *testing.T) {
	const (
		sunday = 1 << iota
		monday
	)
	for _, c := range []struct {
		name        string
		repeat      Repeat
		after, want string
	}{
		{"later today", Repeat{Zone: "UTC", Minute: 9 * 60, Days: EveryDay}, "2027-01-02T08:59:59Z",
			"2027-01-02T09:00:00Z"},
		{"not the same moment again", Repeat{Zone: "UTC", Minute: 9 * 60, Days: EveryDay}, "2027-01-02T09:00:00Z",
			"2027-01-03T09:00:00Z"},
		{"over a weekend", Repeat{Zone: "Asia/Kathmandu", Days: WorkDays}, "2027-01-01T00:00:00+05:45",
			"2027-01-04T00:00:00+05:45"},
		{"the local day counts", Repeat{Zone: "Pacific/Kiritimati", Minute: 30, Days: monday}, "2027-01-03T10:00:00Z",
			"2027-01-04T00:30:00+14:00"},
		{"into summer time", Repeat{Zone: "Europe/Berlin", Minute: 9 * 60, Days: monday}, "2027-03-22T09:00:00+01:00",
			"2027-03-29T09:00:00+02:00"},
		{"a skipped hour", Repeat{Zone: "Europe/Berlin", Minute: 150, Days: sunday}, "2027-03-27T12:00:00Z",
			"2027-03-28T03:00:00+02:00"},
		{"after a skipped hour", Repeat{Zone: "Europe/Berlin", Minute: 150, Days: EveryDay},
			"2027-03-28T03:00:00+02:00",
			"2027-03-29T02:30:00+02:00"},
		{"a doubled hour", Repeat{Zone: "Europe/Berlin", Minute: 150, Days: sunday}, "2027-10-30T12:00:00Z",
			"2027-10-31T02:30:00+02:00"},
		{"only once in it", Repeat{Zone: "America/New_York", Minute: 90, Days: EveryDay}, "2027-11-07T01:30:00-04:00",
			"2027-11-08T01:30:00-05:00"},
		{"a skipped midnight", Repeat{Zone: "America/Santiago", Days: sunday}, "2026-09-05T12:00:00Z",
			"2026-09-06T01:00:00-03:00"},
		{"a skipped day", Repeat{Zone: "Pacific/Apia", Minute: 9 * 60, MonthDay: 30}, "2011-12-29T09:00:00-10:00",
			"2011-12-31T00:00:00+14:00"},
		{"the 31st in February", Repeat{Zone: "UTC", MonthDay: 31}, "2027-01-31T00:00:00Z", "2027-02-28T00:00:00Z"},
		{"and in March again", Repeat{Zone: "UTC", MonthDay: 31}, "2027-02-28T00:00:00Z", "2027-03-31T00:00:00Z"},
		{"the 30th in a leap year", Repeat{Zone: "UTC", MonthDay: 30}, "2028-01-30T00:00:00Z", "2028-02-29T00:00:00Z"},
	} {
		zone, offsets := offsetsIn(t, c.repeat.Zone)
		after, _ := time.Parse(time.RFC3339, c.after)
		equal(t, c.name, time.UnixMilli(c.repeat.Next(after.UnixMilli(), offsets)).In(zone).Format(time.RFC3339),
			c.want)
	}
}

// Any valid repetition comes again within a month, on the minute, and any other never does.
func FuzzRepeatNext(f *testing.F) {
	f.Add(uint32(1806192000), 150, uint8(1), 0, uint8(0))
	f.Add(uint32(1806192000), 0, uint8(0), 31, uint8(1))
	f.Add(uint32(0), 1440, uint8(255), 32, uint8(2))
	zones := []string{"Europe/Berlin", "Australia/Lord_Howe", "America/Havana", "Pacific/Apia"}
	f.Fuzz(func(t *testing.T, second uint32, minute int, days uint8, monthDay int, zone uint8) {
		r := Repeat{Zone: zones[int(zone)%len(zones)], Minute: minute, Days: Weekdays(days), MonthDay: monthDay}
		_, offsets := offsetsIn(t, r.Zone)
		after := int64(second) * 1000
		next := r.Next(after, offsets)
		if !r.isValid() {
			equal(t, "one that is not valid", next, 0)
		} else if next <= after || next > after+33*dayMs || next%minuteMs != 0 || r.Next(next-1, offsets) != next {
			t.Errorf("%+v after %d comes at %d", r, after, next)
		}
	})
}
