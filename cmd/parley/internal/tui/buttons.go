package tui

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/terminal/event"
	"parley/internal/terminal/render"
)

// formatButtons renders a bot's buttons. Non-breaking spaces keep each one on one row, if it fits.
func formatButtons(buttons []event.Button) string {
	parts := make([]string, len(buttons))
	for i, b := range buttons {
		paint := accent
		switch {
		case b.Unavailable:
			paint = faint
		case b.Style == "primary":
			paint = good
		case b.Style == "danger":
			paint = urgent
		}
		parts[i] = paint(strings.ReplaceAll(render.ButtonText(b), " ", "\u00a0"))
	}
	return strings.Join(parts, " ")
}

func hasButtons(e *event.Event) bool {
	return slices.ContainsFunc(e.Buttons, func(b event.Button) bool { return !b.Unavailable })
}

// askForButton lists a message's buttons. The click names the version that is listed, so it is rejected if the bot edits
// the message while the list is open.
func (m *model) askForButton(e event.Event) {
	var items []item
	for _, b := range e.Buttons {
		if b.Unavailable {
			continue
		}
		items = append(items, item{left: render.ButtonText(b), right: faint(oneLine(b.URL)), choose: func() {
			m.active.selected = 0
			m.runCommand(fmt.Sprintf(`\click %d %d --version %d`, e.Seq, b.N, e.Version))
			if links := linksIn(b.URL); len(links) == 1 && b.Confirm == (event.Confirmation{}) {
				m.openLink(links[0])
			}
		}})
	}
	m.showChoiceList("Click a button", items)
}
