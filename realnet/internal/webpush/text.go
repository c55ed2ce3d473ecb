package webpush

import (
	"strings"

	"parley/internal/markup"
	"parley/realnet/emoji"
)

// withoutMarks returns a message's text as a notification shows it: with its emoji, and without the marks of styles,
// code and links.
func withoutMarks(text string) string {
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
