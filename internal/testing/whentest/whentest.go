// Package whentest provides the time parsing test cases that the web app and the terminal client share.
package whentest

// These are the reasons for rejecting a time.
const (
	Past       = "past"
	Ambiguous  = "ambiguous"
	Impossible = "impossible" // no such date or time of day
	Unknown    = "unknown"
)

// CaseGroup is a current time and zone, and the test cases to evaluate there.
type CaseGroup struct {
	Now   string // RFC 3339
	Zone  string
	Cases []Case
}

// Case is an input text and its expected result.
type Case struct {
	Typed string
	// Want is the instant in RFC 3339 (the first occurrence of a recurrence), or the reason for rejection.
	Want string
	// Every describes a recurrence: its weekdays in the order sun,mon,…,sat or its day of the month, then its time of
	// day, then "every N" if it skips weeks or months, and finally its zone if that differs from the CaseGroup's.
	Every string
}

const (
	daily    = "sun,mon,tue,wed,thu,fri,sat "
	weekdays = "mon,tue,wed,thu,fri "
)

// CaseGroups lists the test cases for parsing times.
var CaseGroups = []CaseGroup{
	{"2027-01-06T10:15:30+01:00", "Europe/Berlin", []Case{ // a Wednesday
		{"2027-03-01T09:00:00Z", "2027-03-01T10:00:00+01:00", ""},
		{"2027-03-01t09:00:07.25-03:30", "2027-03-01T13:30:07.25+01:00", ""},
		{"2027-03-01 09:00:00+05:45", "2027-03-01T04:15:00+01:00", ""},
		{"2027-03-01T09:00", "2027-03-01T09:00:00+01:00", ""},
		{"2027-03-01 09:00:20", "2027-03-01T09:00:20+01:00", ""},
		{"2027-01-06T09:15:30Z", Past, ""},
		{"2027-02-30T09:00:00Z", Impossible, ""},
		{"2027-03-01T24:00:00Z", Impossible, ""},
		{"2027-03-01T09:00:00+24:00", Impossible, ""},
		{"2027-03-01T09:00:00-01:60", Impossible, ""},

		{"in 20 minutes", "2027-01-06T10:35:30+01:00", ""},
		{"in 1h30m", "2027-01-06T11:45:30+01:00", ""},
		{"In 1 hour, and 5 mins", "2027-01-06T11:20:30+01:00", ""},
		{"in an hour", "2027-01-06T11:15:30+01:00", ""},
		{"in 45 seconds", "2027-01-06T10:16:15+01:00", ""},
		{"2h", "2027-01-06T12:15:30+01:00", ""},
		{"in 3 days", "2027-01-09T10:15:30+01:00", ""},
		{"in a week", "2027-01-13T10:15:30+01:00", ""},
		{"in 2 weeks at 8:00", "2027-01-20T08:00:00+01:00", ""},
		{"in 2 months", "2027-03-06T10:15:30+01:00", ""},
		{"in 0 minutes", Past, ""},
		{"in 2 hours at 8:00", Unknown, ""},
		{"in 20", Unknown, ""},
		{"in -5 minutes", Unknown, ""},
		{"in 2 moons", Unknown, ""},
		{"in 99999999999999999999 days", Unknown, ""},

		{"14:30", "2027-01-06T14:30:00+01:00", ""},
		{"noon", "2027-01-06T12:00:00+01:00", ""},
		{"midnight", "2027-01-07T00:00:00+01:00", ""},
		{"at 17", "2027-01-06T17:00:00+01:00", ""},
		{"2:05 PM", "2027-01-06T14:05:00+01:00", ""},
		{"today 12pm", "2027-01-06T12:00:00+01:00", ""},
		{"9:00", Past, ""},
		{"10:15", Past, ""},
		{"today", Past, ""},
		{"yesterday 23:00", Past, ""},
		{"24:00", Impossible, ""},
		{"14:60", Impossible, ""},
		{"13pm", Impossible, ""},
		{"0am", Impossible, ""},

		{"tomorrow", "2027-01-07T09:00:00+01:00", ""},
		{"tomorrow 9:00", "2027-01-07T09:00:00+01:00", ""},
		{"tomorrow at 9am", "2027-01-07T09:00:00+01:00", ""},
		{"tomorrow at 7", "2027-01-07T07:00:00+01:00", ""},
		{"tomorrow 3:00", "2027-01-07T03:00:00+01:00", ""},
		{"tomorrow 12am", "2027-01-07T00:00:00+01:00", ""},
		{"5pm tomorrow", "2027-01-07T17:00:00+01:00", ""},
		{" \tTOMORROW\u00a0 at\u30009:30\u202fAm ", "2027-01-07T09:30:00+01:00", ""},
		{"tomorrow at 3", Ambiguous, ""},
		{"tomorrow midnight", Ambiguous, ""},
		{"tomorrow 9.30", Ambiguous, ""},
		{"tomorrow 9:00 10:00", Unknown, ""},

		{"mon 2pm", "2027-01-11T14:00:00+01:00", ""},
		{"on Thurs at noon", "2027-01-07T12:00:00+01:00", ""},
		{"friday", "2027-01-08T09:00:00+01:00", ""},
		{"next friday", "2027-01-08T09:00:00+01:00", ""},
		{"wed 14:00", "2027-01-06T14:00:00+01:00", ""},
		{"wed 10:00", "2027-01-13T10:00:00+01:00", ""},
		{"next wed 14:00", "2027-01-13T14:00:00+01:00", ""},
		{"next week", "2027-01-11T09:00:00+01:00", ""},
		{"mo 2pm", Unknown, ""},
		{"mon tue", Unknown, ""},

		{"2027-03-01", "2027-03-01T09:00:00+01:00", ""},
		{"2027-07-01 at 6pm", "2027-07-01T18:00:00+02:00", ""},
		{"1 March 9:00", "2027-03-01T09:00:00+01:00", ""},
		{"March 1", "2027-03-01T09:00:00+01:00", ""},
		{"on the 22nd of sept", "2027-09-22T09:00:00+02:00", ""},
		{"Jan 3rd, 2028, 4pm", "2028-01-03T16:00:00+01:00", ""},
		{"Mon 1 Mar 2027 17:45", "2027-03-01T17:45:00+01:00", ""},
		{"6 jan 11:00", "2027-01-06T11:00:00+01:00", ""},
		{"5 jan", "2028-01-05T09:00:00+01:00", ""},
		{"29 feb", "2028-02-29T09:00:00+01:00", ""},
		{"6 jan 10:00", Past, ""},
		{"1 March 2026", Past, ""},
		{"2026-12-31", Past, ""},
		{"tue 1 march", Ambiguous, ""},
		{"29 feb 2027", Impossible, ""},
		{"31 april", Impossible, ""},
		{"0 may", Impossible, ""},
		{"2027-13-01", Impossible, ""},
		{"3/4", Ambiguous, ""},
		{"3/4/2027 9:00", Ambiguous, ""},
		{"3.4.", Ambiguous, ""},
		{"03-04-27", Ambiguous, ""},

		{"every day 9:00", "2027-01-07T09:00:00+01:00", daily + "09:00"},
		{"Every Day at 5:30pm", "2027-01-06T17:30:00+01:00", daily + "17:30"},
		{"every day midnight", "2027-01-07T00:00:00+01:00", daily + "00:00"},
		{"every weekday at 9", "2027-01-07T09:00:00+01:00", weekdays + "09:00"},
		{"every mon and thu 10:00", "2027-01-07T10:00:00+01:00", "mon,thu 10:00"},
		{"every saturday,sunday", "2027-01-09T09:00:00+01:00", "sun,sat 09:00"},
		{"at 8am every week on Wednesday", "2027-01-13T08:00:00+01:00", "wed 08:00"},
		{"every month on the 31st 17:00", "2027-01-31T17:00:00+01:00", "31 17:00"},
		{"every month on the 6th", "2027-02-06T09:00:00+01:00", "6 09:00"},
		{"every month on the 32nd", Impossible, ""},
		{"every day 9:00:30", Unknown, ""},
		{"every fri midnight", Ambiguous, ""},
		{"every 2 hours", Unknown, ""},
		{"every", Unknown, ""},

		{"", Unknown, ""},
		{"at", Unknown, ""},
		{"9", Unknown, ""},
		{"soon", Unknown, ""},
		{"constructor", Unknown, ""},
		{"tomorrow or so", Unknown, ""},
	}},
	{"2027-01-06T10:15:30+01:00", "Europe/Berlin", everydayPhrases},
	{"2027-01-04T07:00:00+01:00", "Europe/Berlin", []Case{ // early on a Monday
		{"monday", "2027-01-11T09:00:00+01:00", ""},
		{"next week 8:00", "2027-01-11T08:00:00+01:00", ""},
		{"today", "2027-01-04T09:00:00+01:00", ""},
		{"every monday", "2027-01-04T09:00:00+01:00", "mon 09:00"},
		{"every day 7:00", "2027-01-05T07:00:00+01:00", daily + "07:00"},
	}},
	{"2027-03-27T12:00:00+01:00", "Europe/Berlin", []Case{ // tonight the clocks skip from 2:00 to 3:00
		{"tomorrow 9:00", "2027-03-28T09:00:00+02:00", ""},
		{"tomorrow 1:59", "2027-03-28T01:59:00+01:00", ""},
		{"tomorrow 2:30", "2027-03-28T03:00:00+02:00", ""},
		{"in 1 day", "2027-03-28T12:00:00+02:00", ""},
		{"in 24 hours", "2027-03-28T13:00:00+02:00", ""},
		{"every day 2:30", "2027-03-28T03:00:00+02:00", daily + "02:30"},
		{"every weekday 9:00", "2027-03-29T09:00:00+02:00", weekdays + "09:00"},
	}},
	{"2027-10-30T12:00:00+02:00", "Europe/Berlin", []Case{ // tonight the hour from 2:00 occurs twice
		{"tomorrow 2:30", "2027-10-31T02:30:00+02:00", ""},
		{"tomorrow 3:00", "2027-10-31T03:00:00+01:00", ""},
		{"in 1d 1h", "2027-10-31T13:00:00+01:00", ""},
	}},
	{"2027-10-31T02:15:00+01:00", "Europe/Berlin", []Case{ // during the repeat of that hour
		{"in 10 minutes", "2027-10-31T02:25:00+01:00", ""},
		{"2:30", Past, ""},
		{"every day 2:30", "2027-11-01T02:30:00+01:00", daily + "02:30"},
	}},
	{"2027-03-13T23:30:00-05:00", "America/New_York", []Case{ // already Sunday in UTC
		{"tomorrow 2:30am", "2027-03-14T03:00:00-04:00", ""},
		{"sat 11:45pm", "2027-03-13T23:45:00-05:00", ""},
		{"nov 7 1:30am", "2027-11-07T01:30:00-04:00", ""},
	}},
	{"2027-09-04T20:00:00-04:00", "America/Santiago", []Case{ // tomorrow has no 0:00
		{"midnight", "2027-09-05T01:00:00-03:00", ""},
		{"tomorrow 0:30", "2027-09-05T01:00:00-03:00", ""},
	}},
	{"2027-04-03T12:00:00+11:00", "Australia/Lord_Howe", []Case{ // daylight saving shifts by half an hour
		{"tomorrow 1:45", "2027-04-04T01:45:00+11:00", ""},
		{"tomorrow 2:00", "2027-04-04T02:00:00+10:30", ""},
		{"3 oct 2:15", "2027-10-03T02:30:00+11:00", ""},
	}},
	{"2027-01-31T00:10:00+05:30", "Asia/Kolkata", []Case{ // still the 30th in UTC
		{"tomorrow", "2027-02-01T09:00:00+05:30", ""},
		{"in 1 month", "2027-02-28T00:10:00+05:30", ""},
		{"every month on the 31st 0:05", "2027-02-28T00:05:00+05:30", "31 00:05"},
	}},
	{"2028-02-28T18:00:00+05:45", "Asia/Kathmandu", []Case{ // a leap year
		{"tomorrow", "2028-02-29T09:00:00+05:45", ""},
		{"in 2 days", "2028-03-01T18:00:00+05:45", ""},
		{"every month on the 30th", "2028-02-29T09:00:00+05:45", "30 09:00"},
	}},
	{"2027-12-31T23:59:00+14:00", "Pacific/Kiritimati", []Case{
		{"tomorrow", "2028-01-01T09:00:00+14:00", ""},
		{"1 jan 0:00", "2028-01-01T00:00:00+14:00", ""},
		{"every month on the 1st", "2028-01-01T09:00:00+14:00", "1 09:00"},
	}},
}
