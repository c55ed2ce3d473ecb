package event

import (
	"regexp"
	"strconv"
)

var subjectPattern = regexp.MustCompile(`(?s)^Reminder about message (\d+)( (?:in|with) ([^:]+).*)`)

// ReminderTarget returns the conversation and number of the message that a reminder is about, and the reminder's text after
// that number. The number is 0 for any other message.
func (e *Event) ReminderTarget() (conversation string, seq uint64, rest string) {
	if !e.FromServers() {
		return "", 0, ""
	}
	m := subjectPattern.FindStringSubmatch(e.Body)
	if m == nil {
		return "", 0, ""
	}
	seq, _ = strconv.ParseUint(m[1], 10, 64)
	return m[3], seq, m[2]
}
