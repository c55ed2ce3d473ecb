package report

import (
	"fmt"
	"strings"
	"time"

	"parley/sim/internal/result"
)

// writeLoadEvents writes the first events of a load run, within the given number of lines.
func (t *passReportLines) writeLoadEvents(r *result.Result, maxLines int) {
	var events passReportLines
	for _, text := range r.Story {
		prefix, event, _ := strings.Cut(text, ": ")
		if at, err := time.ParseDuration(strings.TrimPrefix(prefix, "at ")); err == nil { // skip the lines that describe a server's state
			events.addLine(fmt.Sprintf("%9s", formatSeconds(at)), event)
		}
	}
	if more := len(events) - (maxLines - 1); more > 1 {
		events = events[:maxLines-1]
		events.addLine("", fmt.Sprintf("… and %d more events (see the timeline)", more))
	}
	*t = append(*t, events...)
}
