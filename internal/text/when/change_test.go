package when

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/whentest"
)

// A skipped day stays skipped, unless the reminder moves to other days or gets a start date.
func TestKeepSkips(t *testing.T) {
	now := nowOf(t, whentest.CaseGroups[0]) // Wednesday, 6 January, 10:15
	for _, c := range []struct{ was, text, want string }{
		{"every fri 10:00 starting 9 jan", "every fri 11:00", "15 Jan 11:00"},
		{"every fri 10:00 starting 9 jan", "every fri 9:00", "15 Jan 09:00"},
		{"every fri 10:00 starting 16 jan", "every fri 23:00", "22 Jan 23:00"},
		{"every fri 10:00 starting 9 jan", "every mon, fri 10:00", "11 Jan 10:00"},
		{"every day 10:00 starting 8 jan", "every day 18:00", "8 Jan 18:00"},
		{"every fri 10:00 starting 9 jan", "every thu 10:00", "7 Jan 10:00"},
		{"every fri 10:00 starting 9 jan", "every fri 11:00 starting today", "8 Jan 11:00"},
		{"every fri 10:00", "every fri 11:00", "8 Jan 11:00"},
		{"friday 10:00", "every day 11:00", "6 Jan 11:00"},
	} {
		was, _ := Parse(c.was, now)
		got, err := ParseChange(c.text, now, was.Every)
		got = got.KeepSkips(c.text, chat.Scheduled{Due: was.DueMs(), Repeat: was.Every}, now)
		if err != nil || got.At.Format("2 Jan 15:04") != c.want {
			t.Errorf("%q changed to %q: got %v, %v, want %s", c.was, c.text, got.At, err, c.want)
		}
	}
}

// An occurrence earlier today stays skipped, unless it was sent or the reminder is newer.
func TestKeepSkipsAfterTheSkippedTime(t *testing.T) {
	now := nowOf(t, whentest.CaseGroups[0]) // Wednesday, 6 January, 10:15
	was, _ := Parse("every day 10:00", now)
	const text = "every day 11:00"
	for want, items := range map[string][]chat.Scheduled{
		"7 Jan 11:00": {{}, {LastDue: now.AddDate(0, 0, -1).UnixMilli()}},
		"6 Jan 11:00": {{Created: now.UnixMilli()}, {LastDue: was.At.AddDate(0, 0, -1).UnixMilli()}},
	} {
		for _, item := range items {
			item.Due = was.DueMs()
			item.Repeat = was.Every
			got, err := ParseChange(text, now, was.Every)
			if got = got.KeepSkips(text, item, now); err != nil || got.At.Format("2 Jan 15:04") != want {
				t.Errorf("%+v: got %v, %v, want %s", item, got.At, err, want)
			}
		}
	}
}

// The end of a status can be written as it would be in a sentence.
func TestOfStatusEnd(t *testing.T) {
	now := nowOf(t, whentest.CaseGroups[0])
	for text, want := range map[string]string{
		"for 1h30": "6 Jan 11:45", "1h30": "6 Jan 11:45", "for 1h 30": "6 Jan 11:45", "for half an hour": "6 Jan 10:45",
		"today": "7 Jan 00:00", "for the day": "7 Jan 00:00", "for the rest of the day": "7 Jan 00:00",
		"until EOD": "7 Jan 00:00", "til 2pm": "6 Jan 14:00", "until 11": "6 Jan 11:00", "14:30": "6 Jan 14:30",
		"14h30": "", "for Monday": "", "until 3": "", "11": "",
	} {
		got, err := Parse(OfStatusEnd(text), now)
		if (err != nil) != (want == "") || (err == nil && got.At.Format("2 Jan 15:04") != want) {
			t.Errorf("%q: got %v, %v, want %q", text, got.At, err, want)
		}
	}
}
