package tui

import (
	"errors"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/safe"
	"parley/internal/text/when"
)

// These are the suggestions that askForTime shows before anything is typed.
var (
	timesToSend   = []string{"in 1 hour", "tomorrow 9:00", "monday 9:00"}
	timesToRemind = []string{"in 20 minutes", "in 1 hour", "in 3 hours", "tomorrow 9:00", "next week"}
)

// askForTime prompts for the time of a scheduled message or reminder, and previews the parsed result while the user
// types. Only the Kind, Due and Repeat fields of the item are used. The callback receives the chosen time in the form that
// slash commands accept.
func (m *model) askForTime(title string, offers []string, of chat.Scheduled, then func(at string)) {
	_, noZone := m.scheduling.zone()
	m.showError(noZone)
	d := &dialog{title: title, height: len(offers)}
	d.filter = func(typed string) (items []item) {
		texts := []string{typed}
		if strings.TrimSpace(typed) == "" {
			texts = offers
		} else if readings := when.Interpretations(typed, m.now); readings != nil {
			texts = []string{readings[1], readings[0]} // list pm first, as the more likely
		}
		d.note = ""
		for _, text := range texts {
			if of.Kind == chat.StatusExpiry {
				text = when.OfStatusEnd(text)
			}
			if due, refusal := m.readTime(text, of); refusal == "" {
				items = append(items, m.timeItem(text, due, len(texts) > 1, then))
			} else if len(items) == 0 {
				d.note = refusal
			}
		}
		return items
	}
	m.pushDialog(d)
}

// timeItem returns the list item for a parsed time. A delay is measured from when Enter is pressed, while any other
// one-time value is fixed as shown.
func (m *model) timeItem(text string, due when.Time, isOffer bool, then func(at string)) item {
	it := item{left: safe.Text(due.String()), choose: func() { then(text) }}
	aMinuteAgo, _ := when.Parse(text, m.now.Add(-time.Minute).In(due.At.Location()))
	if isDelay := due.At.Sub(aMinuteAgo.At) == time.Minute; !isDelay && !due.Repeats() {
		it.choose = func() { then(due.At.Format(time.RFC3339)) }
	}
	if isOffer {
		it.right = faint(it.left)
		it.left = safe.Text(text)
	}
	return it
}

// readTime parses text, or returns a sanitised error message. A recurring reminder keeps its time zone, as in "later
// move".
func (m *model) readTime(text string, of chat.Scheduled) (_ when.Time, refusal string) {
	zone, keepsZone := cluster.LoadZone(of.Repeat.Zone)
	if !keepsZone {
		// askForTime has already reported any error, and each time is shown with its zone.
		zone, _ = m.scheduling.zone()
	}
	due, err := when.ParseChange(text, m.now.In(zone), of.Repeat)
	if e, refused := errors.AsType[*when.Error](err); refused {
		return due, safe.Text(e.Msg) + "\n" + faint("Try "+e.Example+".")
	}
	if due.Repeats() && of.Kind != chat.Reminder {
		return due, "This needs a single time. /remind sets reminders that repeat."
	}
	return due.KeepSkips(text, of, m.now), ""
}
