package render

import (
	"fmt"
	"strings"

	"parley/internal/terminal/event"
	"parley/internal/terminal/safe"
)

// ButtonText formats a button with its number, on one line.
func ButtonText(b event.Button) string {
	label := safe.Line(b.Label, 100)
	switch {
	case b.Unavailable:
		label += " (not available)"
	case b.URL != "":
		label += " (link)"
	}
	return fmt.Sprintf("[%d %s]", b.N, label)
}

// buttonRow returns the line that follows a message with buttons, including its leading newline. It names the message's
// number, which a click needs. Scripts read buttons from JSON.
func (p Painter) buttonRow(e *event.Event) string {
	if len(e.Buttons) == 0 || !p.HumanReadable {
		return ""
	}
	parts := make([]string, len(e.Buttons))
	for i, b := range e.Buttons {
		parts[i] = ButtonText(b)
	}
	return fmt.Sprintf("\n%sclick %d: %s", activityPrefix, e.Seq, strings.Join(parts, " "))
}
