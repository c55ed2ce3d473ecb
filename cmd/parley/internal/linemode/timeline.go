package linemode

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// This file lays out messages at a terminal. Each message appears once, with its time, under a heading for its day.
// Messages that arrived while the user was away are preceded by a summary line.

// timeColumns is the width of the time before a message. Wrapped lines are indented by this amount.
const timeColumns = len("15:04 ")

// past is the result of a \history query.
type past struct {
	with   string
	events []event.Event
}

// recalled is the range of messages fetched from history when the user opened a conversation.
type recalled struct{ from, to uint64 }

// line formats an event. It omits the time if the event has no date or is an edit, whose date is that of the original
// message.
func (d *Dialogue) line(e *event.Event) []Action {
	if e.Date == 0 || e.Kind == event.KindEdit {
		return []Action{say{text: d.paint.Line(e), object: render.EventObject(e), hang: len("-- ")}}
	}
	p := d.paint
	if e.Mine() {
		p = d.own()
	}
	acts := d.dated(e.Date, p.Line(e), render.EventObject(e))
	if row := p.ActivityRow(e); row != "" {
		acts = append(acts, say{text: row, hang: timeColumns})
	}
	return acts
}

// own returns the painter for the user's own messages. At a terminal, only other users' names are coloured,
// which makes senders easy to distinguish.
func (d *Dialogue) own() render.Painter {
	if d.terminal {
		return d.paint.ForHumans().WithoutNameColours()
	}
	return d.paint
}

// dated formats a message with its time, preceded by a date heading if the day differs from the previous message's.
func (d *Dialogue) dated(ms int64, text string, object any) []Action {
	if !d.terminal {
		return []Action{say{text: text, object: object}}
	}
	at := time.UnixMilli(ms).In(d.now.Location())
	var acts []Action
	if day := at.Format(time.DateOnly); day != cmp.Or(d.day, d.now.Format(time.DateOnly)) {
		acts = []Action{note{at.Format("Monday, 2 January 2006")}}
		d.day = day
	}
	text = strings.ReplaceAll(text, safe.Continuation, "\n"+strings.Repeat(" ", timeColumns))
	return append(acts, say{text: at.Format("15:04 ") + text, object: object, hang: timeColumns})
}

// missed prints the events that arrived while this device was offline. If they fill more than a screen, it repeats the
// summary after them.
func (d *Dialogue) missed(events []event.Event) []Action {
	count, sum := countByAuthor(events, d.me)
	mentions := 0
	skipped := 0
	for _, e := range events {
		if e.Kind == event.KindMessage && e.IsMention() {
			mentions++
		}
		if e.Kind == event.KindSkipped && !e.Erased {
			skipped += int(e.To - e.Seq + 1)
		}
	}
	if mentions > 0 {
		sum += "; " + format.Count(mentions, "mention") + " of you"
	}
	if count > 0 && skipped > 0 {
		sum += fmt.Sprintf("; %d more not shown", skipped)
	}
	var acts []Action
	if sum != "" {
		acts = append(acts, note{sum})
	}
	for _, e := range event.WithoutSeenEdits(events) {
		if !d.isAlreadyReported(&e) && (e.Kind != event.KindMessage || !e.Mine() || d.sent.came(e)) {
			acts = append(acts, d.shown([]event.Event{e})...)
		}
	}
	if count > 20 {
		acts = append(acts, note{"above: " + sum})
		if mentions+skipped > 0 {
			acts = append(acts, d.hint(`\mentions lists the messages that mention you`)...)
		}
	}
	return acts
}

// countByAuthor counts the messages from other users, and summarises them by sender or room in descending order of
// count.
func countByAuthor(events []event.Event, me string) (total int, sum string) {
	byName := map[string]int{}
	var names []string
	for i := range events {
		if e := &events[i]; e.Kind == event.KindMessage && !e.Mine() {
			name := format.WithoutMe(e.Peer(), me)
			if e.FromServers() {
				name = e.Author()
			}
			if byName[name]++; byName[name] == 1 {
				names = append(names, name)
			}
			total++
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return byName[b] - byName[a] })
	switch {
	case total == 0:
		return 0, ""
	case total == 1:
		return 1, "1 new message while you were away, from " + safe.Text(names[0])
	case len(names) == 1:
		return total, fmt.Sprintf("%d new messages while you were away, from %s", total, safe.Text(names[0]))
	}
	var parts []string
	rest := total
	for _, name := range names[:min(len(names), 5)] {
		parts = append(parts, fmt.Sprintf("%d from %s", byName[name], safe.Text(name)))
		rest -= byName[name]
	}
	if rest > 0 {
		parts = append(parts, fmt.Sprintf("%d from others", rest))
	}
	return total, fmt.Sprintf("%d new messages while you were away: %s", total, strings.Join(parts, ", "))
}

// noteConversationShown records that a message of the conversation has been shown.
func (d *Dialogue) noteConversationShown(members [2]uint64) {
	if _, ok := d.talks[members]; d.terminal && !ok {
		if d.talks == nil {
			d.talks = map[[2]uint64]recalled{}
		}
		d.talks[members] = recalled{}
	}
}

// recall prints a conversation's latest messages when the user opens it, unless any of its messages have already been
// shown.
func (d *Dialogue) recall(events []event.Event) []Action {
	if len(events) == 0 || len(d.sent.under) > 0 {
		return nil
	}
	first := &events[0]
	if _, ok := d.talks[first.Members]; ok {
		return nil
	}
	acts := d.hint(`Latest messages in %s. Type \history to see more.`, safe.Text(format.WithoutMe(first.Peer(), d.me)))
	acts = append(acts, d.conversationLines(events)...)
	d.noteConversationShown(first.Members)
	d.talks[first.Members] = recalled{first.Seq, events[len(events)-1].Seq}
	return acts
}

// isShownFromHistory reports whether a message from the feed was already printed from history when the user opened its
// conversation. Replies that appear only in a thread are never printed that way.
func (d *Dialogue) isShownFromHistory(e *event.Event) bool {
	r := d.talks[e.Members]
	return e.Placement != chat.InThread && r.from > 0 && r.from <= e.Seq && e.Seq <= r.to
}

// pastWith formats the output of \history.
func (d *Dialogue) pastWith(p *past) []Action {
	if p == nil {
		return nil
	}
	var acts []Action
	switch with := safe.Text(format.WithoutMe(p.with, d.me)); len(p.events) {
	case 0:
		return d.hint("no messages with %s yet", with)
	case 1:
		acts = d.hint("the last message with %s", with)
	default:
		acts = d.hint("Last %d messages with %s:", len(p.events), with)
	}
	// Allow the "stays unread" hint to be printed again, because these messages may not reach back to the first unread
	// one.
	delete(d.stops, attention.Place{Conversation: p.events[0].Conversation})
	return append(acts, d.conversationLines(p.events)...)
}

// conversationLines prints a conversation's latest messages. Most replies are omitted, so no thread's read mark moves.
func (d *Dialogue) conversationLines(events []event.Event) []Action {
	if d.terminal && d.me != "" {
		d.reading.Show(events...)
	}
	return d.pastLines(events)
}

// pastLines formats messages from history. Piped output includes their sequence numbers.
func (d *Dialogue) pastLines(events []event.Event) (acts []Action) {
	for i := range events {
		e := &events[i]
		if d.terminal {
			d.noteActivities(*e)
			acts = append(acts, d.line(e)...)
		} else {
			acts = append(acts, say{text: d.paint.HistoryLine(e), object: render.EventObject(e)})
		}
	}
	return acts
}

// pasted returns the pasted text as one row for its confirmation prompt, because the original lines were erased from
// the screen.
func (d *Dialogue) pasted() string {
	if !d.terminal {
		return ""
	}
	text := []rune(safe.Text(strings.ReplaceAll(d.draft, "\n", " "+string(editor.LineMark)+" ")))
	if len(text) > 200 {
		text = append(text[:199], '…')
	}
	return string(text) + "  "
}
