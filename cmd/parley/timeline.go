package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// How messages stand on a terminal: each once, with its time, under its day, and those that came while
// nobody was there under a line that counts them.

// timeColumns is what the time before a message takes. What does not fit beside it goes below the text.
const timeColumns = len("15:04 ")

// past is a history that was asked for.
type past struct {
	with   string
	events []event
}

// recalled says which messages of a conversation were fetched from the history, for a start.
type recalled struct{ from, to uint64 }

// line shows an event: one that has no date has no time either, and an edit has only that of its message.
func (d *dialogue) line(e *event) []act {
	if d.me != "" {
		d.seen = d.seen.with(*e)
		d.noteRoom(e.Names[0])
	}
	if e.Date == 0 || e.Kind == kindEdit {
		return []act{say{text: d.paint.line(e), object: eventShape(e), hang: len("-- ")}}
	}
	p := d.paint
	if e.mine() {
		p = d.own()
	}
	return d.dated(e.Date, p.line(e), eventShape(e))
}

// own paints one's own messages. At a terminal only others have colours, so that one sees who speaks.
func (d *dialogue) own() painter {
	if d.terminal {
		return painter{quotes: true}
	}
	return d.paint
}

// dated is a message with its time, below its day if that is not the one of the message above.
func (d *dialogue) dated(ms int64, text string, object any) []act {
	if !d.terminal {
		return []act{say{text: text, object: object}}
	}
	at := time.UnixMilli(ms).In(d.now.Location())
	var acts []act
	if day := at.Format(time.DateOnly); day != cmp.Or(d.day, d.now.Format(time.DateOnly)) {
		acts = []act{note{at.Format("Monday, 2 January 2006")}}
		d.day = day
	}
	text = strings.ReplaceAll(text, continuation, "\n"+strings.Repeat(" ", timeColumns))
	return append(acts, say{text: at.Format("15:04 ") + text, object: object, hang: timeColumns})
}

// missed shows what came while this device was away. If that is more than a screen, the count stands
// below it too.
func (d *dialogue) missed(events []event) []act {
	count, sum := countByAuthor(events)
	mentions := 0
	for _, e := range events {
		if e.Kind == kindMessage && e.Mention {
			mentions++
		}
	}
	if mentions > 0 {
		sum += "; " + counted(mentions, "mention") + " of you"
	}
	var acts []act
	if sum != "" {
		acts = append(acts, note{sum})
	}
	for _, e := range withoutSeenEdits(events) {
		if !d.echoes(&e) && (e.Kind != kindMessage || !e.mine() || d.sent.came(e)) {
			acts = append(acts, d.shown([]event{e})...)
		}
	}
	if count > 20 {
		acts = append(acts, note{"above: " + sum})
	}
	return acts
}

// countByAuthor says how many messages others wrote, and who or which room: those who wrote most come first.
func countByAuthor(events []event) (total int, sum string) {
	byName := map[string]int{}
	var names []string
	for i := range events {
		if e := &events[i]; e.Kind == kindMessage && !e.mine() {
			if byName[e.peer()]++; byName[e.peer()] == 1 {
				names = append(names, e.peer())
			}
			total++
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return byName[b] - byName[a] })
	switch {
	case total == 0:
		return 0, ""
	case total == 1:
		return 1, "1 new message while you were away, from " + safe(names[0])
	case len(names) == 1:
		return total, fmt.Sprintf("%d new messages while you were away, from %s", total, safe(names[0]))
	}
	var parts []string
	rest := total
	for _, name := range names[:min(len(names), 5)] {
		parts = append(parts, fmt.Sprintf("%d from %s", byName[name], safe(name)))
		rest -= byName[name]
	}
	if rest > 0 {
		parts = append(parts, fmt.Sprintf("%d from others", rest))
	}
	return total, fmt.Sprintf("%d new messages while you were away: %s", total, strings.Join(parts, ", "))
}

// onScreen notes that something of a conversation has been shown.
func (d *dialogue) onScreen(members [2]uint64) {
	if _, ok := d.talks[members]; d.terminal && !ok {
		if d.talks == nil {
			d.talks = map[[2]uint64]recalled{}
		}
		d.talks[members] = recalled{}
	}
}

// recall shows how a conversation stands to somebody who takes it up again, if nothing of it has been shown.
func (d *dialogue) recall(events []event) []act {
	if len(events) == 0 || len(d.sent.under) > 0 {
		return nil
	}
	first := &events[0]
	if _, ok := d.talks[first.Members]; ok {
		return nil
	}
	acts := d.hint(`the last messages with %s; \history shows more`, first.peer())
	for i := range events {
		acts = append(acts, d.line(&events[i])...)
	}
	d.onScreen(first.Members)
	d.talks[first.Members] = recalled{first.Seq, events[len(events)-1].Seq}
	return acts
}

// fetched reports whether an event stands on the screen already, since recall was quicker than the feed.
func (d *dialogue) fetched(e *event) bool {
	r := d.talks[e.Members]
	return r.from > 0 && r.from <= e.Seq && e.Seq <= r.to
}

// pastWith is what \history prints.
func (d *dialogue) pastWith(p *past) []act {
	var acts []act
	switch {
	case p == nil:
		return nil
	case len(p.events) == 0:
		return d.hint("no messages with %s yet", p.with)
	case len(p.events) == 1:
		acts = d.hint("the last message with %s", p.with)
	default:
		acts = d.hint("the last %d messages with %s", len(p.events), p.with)
	}
	for i := range p.events {
		e := &p.events[i]
		if d.terminal {
			acts = append(acts, d.line(e)...)
		} else {
			acts = append(acts, say{text: d.paint.historyLine(e), object: eventShape(e)})
		}
	}
	return acts
}

// pasted repeats, in one row, what a question is about: the lines themselves were taken off the screen.
func (d *dialogue) pasted() string {
	if !d.terminal {
		return ""
	}
	text := []rune(safe(strings.ReplaceAll(d.draft, "\n", " "+string(lineMark)+" ")))
	if len(text) > 200 {
		text = append(text[:199], '…')
	}
	return string(text) + "  "
}
