package report

import (
	"fmt"
	"slices"
	"strings"

	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// cardWidth is how wide a line of a card may be.
const cardWidth = 260

// cardLines is how long a card may be. What follows its story takes at most cardEnd.
const (
	cardLines = 40
	cardEnd   = 6
)

// Card tells a failure in at most forty lines. A short log comes on top of that.
func Card(c *Case) string {
	var b strings.Builder
	f := c.Result.Failure
	line := func(label, format string, args ...any) {
		fmt.Fprintf(&b, "%-7s %s\n", label, describe.CutTo(describe.OneLine(fmt.Sprintf(format, args...)), cardWidth))
	}
	head, rest := c.headline()
	fmt.Fprintf(&b, "FAIL %s: %s\n", f.Checker, describe.CutTo(describe.OneLine(head), cardWidth))
	if c.Repro != "" {
		line("repro", "%s", c.Repro)
	}
	c.sizes(line)
	c.faultCount(line)
	line("want", "%s", check.Demand(f.Checker))
	c.details(line, rest)
	if c.Tape != nil && c.stuck() {
		for _, text := range c.repeats() {
			line("again", "%s", text)
		}
	}
	story := c.Story()
	most := cardLines - len(story) - cardEnd
	past := f.Past
	room := func() int { return max(0, most-strings.Count(b.String(), "\n")) }
	if len(f.Log) > 0 {
		past = append([]string{"the whole log; * marks the entries about what the failure names"}, f.Log...)
		most += len(past)
	}
	for _, text := range past[max(0, len(past)-room()):] {
		line("past", "%s", c.Tape.WithClientNames(text))
	}
	for _, text := range f.State[max(0, len(f.State)-room()):] { // of a rough restore's story, the end matters most
		line("then", "%s", text)
	}
	for i, l := range story {
		text := fmt.Sprintf("%2d %11s  %s", i+1, describe.Seconds(c.Tape.Steps[l.Step].At), describe.CutTo(l.Text, cardWidth-20))
		if l.Here {
			text += "   <- here"
		}
		b.WriteString(text + "\n")
	}
	if c.Was != nil {
		for _, o := range c.Was.Others[:min(3, len(c.Was.Others))] {
			line("also", "%s", o.Signature())
		}
	}
	if c.Report != "" {
		line("report", "%s", c.Report)
	}
	if c.Log != "" {
		line("log", "%s", c.Log)
	}
	line("trace", "%016x, event %d at %s s   %s", c.Result.Trace, f.Event, describe.Seconds(f.At), c.Build)
	return b.String()
}

// details writes what the checker says beside its rule, and the entries that it names. Each entry stands once.
func (c *Case) details(line func(label, format string, args ...any), rest []string) {
	label := "got"
	entries := c.Result.Failure.Entries
	for _, text := range rest {
		label, text = labelled(label, text)
		number, _, _ := strings.Cut(text, " ")
		if label != "entry" || !slices.ContainsFunc(entries, func(e string) bool { return strings.HasPrefix(e, number+" ") }) {
			line(label, "%s", text)
		}
	}
	for _, text := range entries {
		line("entry", "%s", c.Tape.WithClientNames(text))
	}
}

// labelled takes the label from a detail such as "expected: E_FENCED". Only the list "since" has several lines under one label.
func labelled(before, detail string) (label, text string) {
	label, text, found := strings.Cut(detail, ": ")
	switch {
	case !found || len(label) > len("expected") || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz") != "":
		if before == "since" {
			return before, detail
		}
		return "got", detail
	case label == "expected":
		label = "want"
	}
	return label, strings.TrimSpace(text)
}

// headline is what is wrong, in one line, and what more there is to say about it.
func (c *Case) headline() (string, []string) {
	head, rest := c.said()
	for i := range rest {
		rest[i] = c.Tape.WithClientNames(rest[i])
	}
	return c.Tape.WithClientNames(head), rest
}

func (c *Case) said() (string, []string) {
	f := c.Result.Failure
	r := &c.Result.Report
	if f.Checker != "history" || len(r.Findings) == 0 {
		head, rest, _ := strings.Cut(f.Text, "\n")
		var more []string
		for _, l := range strings.Split(rest, "\n") {
			if l = strings.TrimSpace(l); l != "" {
				more = append(more, l)
			}
		}
		return head, more[:min(len(more), 9)]
	}
	var rest []string
	if r.Core != nil {
		rest = append(rest, r.Core.Text[:min(len(r.Core.Text), 8)]...)
	}
	return r.Findings[0].Rule + ": " + r.Findings[0].Text, rest
}

// sizes are those of the plan, and of what it was made from.
func (c *Case) sizes(line func(label, format string, args ...any)) {
	if c.Was == nil {
		line("was", "%s", sizeOf(&c.Result.Plan))
		return
	}
	line("was", "%s", sizeOf(&c.Was.Was.Plan))
	more := ""
	if !c.Was.Whole {
		more = ", and it would go on"
	}
	line("now", "%s   after %d runs%s", sizeOf(&c.Result.Plan), c.Was.Tried, more)
}

// faultCount says how many of the faults are left out of a story, if the plan was not shrunk.
func (c *Case) faultCount(line func(label, format string, args ...any)) {
	if c.Tape == nil || c.Was != nil {
		return
	}
	steps, all := c.relevantFaults(c.Tape.CausalPast(c.crux()), numbersOf(c.Result.Failure.Text))
	n := 0
	for i := range c.Tape.Facts {
		if f := &c.Tape.Facts[i]; f.Kind == tape.FactFault && f.N != 0 && steps[f.Step] {
			n++
		}
	}
	if n < all {
		line("faults", "%d struck, and %d may bear on this. Shrinking shows which are needed", all, n)
	}
}

func sizeOf(p *plan.Plan) string {
	if l := p.Load; l != nil {
		return fmt.Sprintf("seed %d %s: %s, %s, %s, %s a second", p.Seed, p.Profile, describe.Count(len(p.Faults), "fault"),
			describe.Count(p.Voters, "node"), describe.Count(l.Pages, "page"), describe.Count(l.Messages+l.BusyRoom, "message"))
	}
	dice := "dice on"
	if p.Still {
		dice = "dice off, " + describe.Count(len(p.Deviations), "accident")
	}
	if len(p.Moves) > 0 {
		dice = describe.Count(len(p.Moves), "move") + " of a crowd, " + dice
	}
	return fmt.Sprintf("seed %d %s: %s, %s, %s, %s, %s", p.Seed, p.Profile, describe.Count(len(p.Faults), "fault"), describe.Count(len(p.Ops), "op"),
		dice, describe.Count(p.Machines(), "node"), describe.Count(p.Clients, "client"))
}
