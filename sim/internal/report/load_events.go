package report

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"parley/sim/internal/result"
)

// A load run records its events as text in Result.Story. parleysim writes that text to pipes, so it is reworded only for
// display.

// rewording replaces the matches of a pattern.
type rewording struct {
	pattern *regexp.Regexp
	with    string
}

func reword(text string, list []rewording) string {
	for _, r := range list {
		text = r.pattern.ReplaceAllString(text, r.with)
	}
	return text
}

var loadRewordings = []rewording{
	{regexp.MustCompile(`leads term (\d+), after`), "becomes leader in term $1, after"},
	{regexp.MustCompile(`leads no more`), "is no longer the leader"},
	{regexp.MustCompile(`(n\d+) is back`), "$1 recovers"},
	{regexp.MustCompile(`(\S+) of (n\d+) for (\S+), which is a (\S+) and has (\d+) feeds`),
		"fault: $1 of $2 for $3 (a $4 that serves $5 tabs)"},
	{regexp.MustCompile(`(\d+) pages are back, with \d+ connections\. Phones apart, visible ones were away for up to (\S+), hidden ones for (\S+)`),
		"$1 tabs have reconnected: visible desktop tabs within $2, hidden ones within $3"},
	{regexp.MustCompile(`(\d)\.\d+ms`), "${1}ms"},
	{regexp.MustCompile(`(\.\d{3})\d+s`), "${1}s"},
	{regexp.MustCompile(`with (\d+) feeds`), "with $1 tabs"},
}

// loadStory returns the events and final server states of a load run, for display.
func loadStory(r *result.Result) (lines []string) {
	for _, text := range r.Story {
		lines = append(lines, reword(text, loadRewordings))
	}
	return lines
}

// loadEvents writes the first events of a load run, in at most room lines.
func (t *passText) loadEvents(r *result.Result, room int) {
	var events passText
	for _, text := range loadStory(r) {
		prefix, event, _ := strings.Cut(text, ": ")
		if at, err := time.ParseDuration(strings.TrimPrefix(prefix, "at ")); err == nil { // not a server's state
			events.line(fmt.Sprintf("%9s", formatSeconds(at)), event)
		}
	}
	if more := len(events) - (room - 1); more > 1 {
		events = events[:room-1]
		events.line("", fmt.Sprintf("… and %d more events (see the timeline)", more))
	}
	*t = append(*t, events...)
}
