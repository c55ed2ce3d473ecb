package render

import (
	"fmt"
	"strconv"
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
	case b.Input != nil:
		label += " (menu)"
	case b.URL != "":
		label += " (link)"
	}
	return fmt.Sprintf("[%d %s]", b.N, label)
}

// buttonRow returns the line that follows a message with buttons, including its leading newline. It names the message's
// number, which a click needs. Scripts read buttons from JSON.
func (p Painter) buttonRow(e *event.Event) string {
	return p.clickRow(strconv.FormatUint(e.Seq, 10), e.Buttons)
}

func (p Painter) clickRow(number string, buttons []event.Button) string {
	if len(buttons) == 0 || !p.HumanReadable {
		return ""
	}
	parts := make([]string, len(buttons))
	for i, b := range buttons {
		parts[i] = ButtonText(b)
	}
	return fmt.Sprintf("\n%sclick %s: %s", activityPrefix, number, strings.Join(parts, " "))
}
