package report

import (
	"fmt"
	"strings"
	"time"

	"parley/sim/internal/result"
)

// loadEvents writes the first events of a load run, in at most room lines.
func (t *passText) loadEvents(r *result.Result, room int) {
	var events passText
	for _, text := range r.Story {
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
