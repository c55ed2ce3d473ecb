package webpush

import (
	"regexp"
	"strings"

	"parley/internal/text/markup"
	"parley/realnet/emoji"
)

// systemAuthor is the author label of reminders and of notices about scheduled messages.
const systemAuthor = "Parley"

var (
	subjectPattern = regexp.MustCompile(`^Reminder about message \d+ `)
	itemPattern    = regexp.MustCompile(`(?m)^Scheduled (message|reminder) \d+`)
	detailPattern  = regexp.MustCompile(`, due \d{4}-\d\d-\d\d \d\d:\d\d UTC,| \(E_[A-Z_]+[^)]*\)`)
)

// withoutIDs rewrites a reminder or a notice without IDs and error codes, as the clients do. It also omits due times,
// because the device's time zone is unknown.
func withoutIDs(text string) string {
	if strings.HasPrefix(text, "Reminder") { // the rest is the user's own text
		return subjectPattern.ReplaceAllString(text, "Reminder about a message ")
	}
	return detailPattern.ReplaceAllString(itemPattern.ReplaceAllString(text, "The scheduled $1"), "")
}

// stripMarkup returns a message's text as a notification displays it: with emoji rendered, and without the markup for
// styles, code and links.
func stripMarkup(text string) string {
	var lines []string
	for _, l := range markup.Parse(text) {
		switch plain := l.Plain(emoji.Typed); {
		case l.Kind == markup.Item:
			lines = append(lines, l.Marker+" "+plain)
		case l.Kind == markup.Quote:
			lines = append(lines, "> "+plain)
		case plain != "":
			lines = append(lines, plain)
		}
	}
	return strings.Join(lines, "\n")
}
