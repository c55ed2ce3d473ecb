package render

import (
	"regexp"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/event"
)

var (
	itemNumberPattern = regexp.MustCompile(`(?m)^Scheduled (message|reminder) \d+`)
	utcPattern        = regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d UTC`)
	errorCodePattern  = regexp.MustCompile(` \(E_[A-Z_]+[^)]*\)`)
)

// ReadableBody returns a message's body for human-readable output. The servers write the same text for all clients and
// scripts, so it rewrites their reminders and notices to omit IDs and error codes and to use local time.
func ReadableBody(e *event.Event, zone *time.Location) string {
	if !e.FromServers() {
		return CurrentWording(e)
	}
	if _, seq, rest := e.ReminderTarget(); seq != 0 {
		subject := "a message"
		if e.SubjectAuthor != "" {
			subject = e.SubjectAuthor + "'s message of " + time.UnixMilli(e.SubjectDate).In(zone).Format("2 Jan 15:04")
		}
		return "Reminder about " + subject + rest
	}
	if strings.HasPrefix(e.Body, "Reminder") { // the rest is the user's own text
		return e.Body
	}
	text := errorCodePattern.ReplaceAllString(itemNumberPattern.ReplaceAllString(e.Body, "The scheduled $1"), "")
	return utcPattern.ReplaceAllStringFunc(text, func(utc string) string {
		at, err := time.Parse("2006-01-02 15:04 UTC", utc)
		if err != nil {
			return utc
		}
		return at.In(zone).Format("Mon 2 Jan 15:04")
	})
}

// CurrentWording returns a message's body. A notice or a warning that the servers stored in an older wording gets the
// current one.
func CurrentWording(e *event.Event) string {
	if e.Notice || (e.From == 0 && e.InRoom()) {
		return chat.CurrentWording(e.Body)
	}
	return e.Body
}
