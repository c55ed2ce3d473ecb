package chatmodel

import (
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// This file defines the time zones of simulated servers, and computes when a repeating reminder is due in them. Dates
// are Unix milliseconds.

const (
	minuteMs = 60_000
	hourMs   = 60 * minuteMs
	dayMs    = 24 * hourMs
)

// partlyKnownZone is known only to servers with odd IDs, as if the others had an older time zone database.
const partlyKnownZone = "Sim/New"

// A dstZone alternates between two offsets every few days, so that every simulation run is close to a transition.
type dstZone struct {
	name           string
	winter, summer int64 // offsets east of UTC
	at             int64 // time of day of the transition, in winter time
	days           int64 // days between transitions
}

func dstZones() []dstZone {
	return []dstZone{
		{"Sim/Berlin", hourMs, 2 * hourMs, 2 * hourMs, 3},
		{"Sim/Lord_Howe", 10*hourMs + 30*minuteMs, 11 * hourMs, 2 * hourMs, 3},
		{"Sim/Havana", -5 * hourMs, -4 * hourMs, 0, 4},
		{"Sim/Apia", -10 * hourMs, 14 * hourMs, 0, 9}, // skips one whole day and repeats another
		{partlyKnownZone, 0, hourMs, 2 * hourMs, 5},
	}
}

// KnowsZone reports whether the server with an ID knows a time zone.
func KnowsZone(server uint64, zone string) bool {
	return ZoneSpans(zone, 0, 0) != nil && (zone != partlyKnownZone || server%2 == 1)
}

// ZoneSpans returns the offsets of a time zone between two dates, or nil if no server knows the zone.
func ZoneSpans(zone string, from, to int64) (spans []replica.ZoneSpan) {
	if minutes, fixed := ZoneOffset(zone); fixed {
		return []replica.ZoneSpan{{From: from, Seconds: 60 * minutes}}
	}
	i := slices.IndexFunc(dstZones(), func(z dstZone) bool { return z.name == zone })
	if i < 0 {
		return nil
	}
	z := dstZones()[i]
	firstChange := z.at - z.winter
	season := z.days * dayMs
	for n := (from - firstChange) / season; spans == nil || firstChange+n*season <= to; n++ {
		offset := z.winter + n%2*(z.summer-z.winter)
		spans = append(spans, replica.ZoneSpan{From: firstChange + n*season, Seconds: int(offset / 1000)})
	}
	return spans
}

// Occurrence is one of the times of a repeating reminder.
type Occurrence struct {
	Date    int64
	Skipped bool // the local time doesn't exist on that day
	Doubled bool // the local time occurs twice on that day
}

// NextOccurrence returns the first occurrence after a date. On each selected day, that is the first moment at which
// local time reaches or passes the reminder's time, which covers both skipped and repeated hours. The zone must be
// known.
func NextOccurrence(r chat.Repeat, after int64) Occurrence {
	for day := after/dayMs - 2; ; day++ {
		if !isRepeatDay(r, day) {
			continue
		}
		if o := firstTimeAtOrAfter(r.Zone, day*dayMs+int64(r.Minute)*minuteMs); o.Date > after {
			return o
		}
	}
}

// firstTimeAtOrAfter returns the first moment at which a zone's clocks reach a local time.
func firstTimeAtOrAfter(zone string, local int64) (o Occurrence) {
	spans := ZoneSpans(zone, local-2*dayMs, local+2*dayMs)
	for i, span := range spans {
		date := local - 1000*int64(span.Seconds)
		switch {
		case i+1 < len(spans) && date >= spans[i+1].From:
		case o.Date == 0:
			o.Date = max(date, span.From)
			o.Skipped = date < span.From
		case date >= span.From:
			o.Doubled = true
		}
	}
	return o
}

// isRepeatDay reports whether the reminder is due on a day, counted from 1 January 1970 (a Thursday).
func isRepeatDay(r chat.Repeat, day int64) bool {
	isChosen := func(period int64) bool { return r.Interval == 0 || period%int64(r.Interval) == int64(r.Phase) }
	if r.MonthDay == 0 {
		return r.Days&(1<<((day+4)%7)) != 0 && isChosen((day+3)/7)
	}
	for month := 0; ; month++ {
		length := [...]int64{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}[month%12]
		if year := 1970 + month/12; month%12 == 1 && year%4 == 0 { // no run reaches the year 2100
			length++
		}
		if day < length {
			return day+1 == min(int64(r.MonthDay), length) && isChosen(int64(month))
		}
		day -= length
	}
}

// DrawRepeat returns a random valid Repeat, usually at a time of day that its zone skips or repeats. It sets an
// interval only if the feature level allows one. upTo returns a random number below n.
func (m *Model) DrawRepeat(upTo func(n int) int) chat.Repeat {
	zones := dstZones()
	z := zones[upTo(len(zones))]
	r := chat.Repeat{Zone: z.name, Minute: int(z.at/minuteMs) + []int{0, 15, 15, 30, 60, 9 * 60, 21*60 + 59}[upTo(7)]}
	switch upTo(8) {
	case 0:
		r.MonthDay = []int{1, 29, 30, 31}[upTo(4)]
	case 1:
		r.Days = chat.Weekdays(1 + upTo(127))
	case 2:
		r.Days = chat.WorkDays
		r.Zone = []string{z.name, "Asia/Kathmandu"}[upTo(2)]
	default:
		r.Days = chat.EveryDay
	}
	if upTo(3) == 0 {
		r.Interval = []uint8{2, 2, 3, 12}[upTo(4)]
		r.Phase = uint8(upTo(int(r.Interval)))
	}
	return r
}
