package cluster

import "time"

// LocalTime formats the time in a colleague's time zone, such as "14:05". It adds the weekday if that differs from now's.
// It returns "" if the zone is empty or unknown.
func LocalTime(zone string, now time.Time) string {
	location, known := LoadZone(zone)
	if !known {
		return ""
	}
	theirs := now.In(location)
	if theirs.Weekday() != now.Weekday() {
		return theirs.Format("Mon 15:04")
	}
	return theirs.Format("15:04")
}
