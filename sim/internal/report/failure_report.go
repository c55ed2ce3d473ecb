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

// maxReportWidth is the maximum length of the text on one line of a failure report, excluding the line's label.
const maxReportWidth = 260

// cardLines is the maximum number of lines in a failure report.
const cardLines = 45

// reportSection builds a section of a failure report.
type reportSection struct {
	c     *Case
	lines []string
}

func (t *reportSection) addLine(label, format string, args ...any) {
	text := t.c.withNames(describe.OneLine(fmt.Sprintf(format, args...)))
	t.lines = append(t.lines, fmt.Sprintf("%-7s %s", label, describe.CutTo(text, maxReportWidth)))
}

// addLastLines appends the last items of list, one per line, as long as the section doesn't exceed maxLines.
func (t *reportSection) addLastLines(label string, list []string, maxLines int) {
	for _, text := range list[max(0, len(list)-max(0, maxLines-len(t.lines))):] {
		t.addLine(label, "%s", text)
	}
}

// Card returns the failure report for a case, in at most 45 lines. If the committed log is short, it is included in
// addition to those lines.
func Card(c *Case) string {
	f := c.Result.Failure
	head, rest := c.explainedHeadline()
	top := reportSection{c,
		[]string{fmt.Sprintf("FAIL %s: %s", f.Checker, describe.CutTo(c.withNames(describe.OneLine(head)), maxReportWidth))}}
	impactFirst := c.startsWithClientImpact()
	if impactFirst {
		c.writeClientImpact(top.addLine)
		if c.uncheckedRun() != c {
			top.addLine("note", "the rest of this report covers the first violation, which a checker caught at %s s",
				describe.Seconds(f.At))
		}
	}
	if c.Repro != "" {
		top.lines = append(top.lines, verbatimLine("repro", c.Repro))
	}
	c.writePlanSize(top.addLine)
	c.writeFaultCount(top.addLine)
	top.addLine("rule", "%s", check.Demand(f.Checker))
	c.writeDetails(top.addLine, rest)
	top.lines = append(top.lines, sourceLines(f)...)
	if c.Tape != nil && c.isStuck() {
		for _, text := range c.repeatedMessages() {
			top.addLine("repeats", "%s", text)
		}
	}
	end := c.closingLines(!impactFirst)
	maxLines := cardLines - len(end)
	reserved := c.countMentionedServerStates()
	top.addLastLines("earlier", c.earlierEventLines(), maxLines-reserved)
	past := f.Past
	if len(f.Log) > 0 && c.Was == nil { // the whole log would make a shrunk report longer than the original
		past = append([]string{"the whole log, with * on the entries that concern this failure:"}, f.Log...)
		maxLines += len(past)
	}
	top.addLastLines("related", past, maxLines-reserved)
	// If there are too many state lines, keep the last ones, which are closest to the failure.
	top.addLastLines("state", c.statesThatFit(maxLines-len(top.lines)), maxLines)
	return alignLabels(append(top.lines, end...))
}

// alignLabels joins the lines of a failure report, and pads their labels to one width.
func alignLabels(lines []string) string {
	var b strings.Builder
	for _, line := range lines {
		if label, text, _ := strings.Cut(line, " "); isLabel(label) {
			line = fmt.Sprintf("%-8s %s", label, strings.TrimLeft(text, " "))
		}
		b.WriteString(line + "\n")
	}
	return b.String()
}

func isLabel(word string) bool {
	return word != "" && len(word) <= len("expected") && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz") == ""
}

// closingLines returns the last section of a failure report: the events that led to the failure, and the lines after
// them.
func (c *Case) closingLines(withImpact bool) []string {
	end := reportSection{c: c}
	story := c.Story()
	if len(story) > 0 {
		end.addLine("events", "that led to the failure, with their simulated time in seconds:")
	}
	for i, l := range story {
		text := fmt.Sprintf("%2d %11s  %s", i+1, describe.Seconds(c.Tape.Steps[l.Step].At),
			describe.CutTo(l.Text, maxReportWidth-20))
		end.lines = append(end.lines, text+textIf(l.Here, "   <- here"))
	}
	if withImpact {
		c.writeClientImpact(end.addLine)
	}
	if c.Report != "" {
		end.lines = append(end.lines, verbatimLine("timeline", c.Report))
	}
	if c.Log != "" {
		end.lines = append(end.lines, verbatimLine("log", c.Log))
	}
	for _, command := range c.debugCommands() {
		end.lines = append(end.lines, verbatimLine("next", command))
	}
	f := c.Result.Failure
	end.addLine("trace", "%016x, event %d at %s s   %s", c.Result.Trace, f.Event, describe.Seconds(f.At), c.Build)
	return end.lines
}

// verbatimLine formats a line with a command or a path, in which IDs must not be replaced with users' names.
func verbatimLine(label, text string) string {
	return fmt.Sprintf("%-7s %s", label, describe.CutTo(describe.OneLine(text), maxReportWidth))
}

// writeDetails writes the checker's explanation of the failure, and the entries that it mentions. Each entry appears
// once.
func (c *Case) writeDetails(line func(label, format string, args ...any), rest []string) {
	label := "detail"
	entries := c.Result.Failure.Entries
	for _, text := range rest {
		label, text = splitLabel(label, text)
		number, _, _ := strings.Cut(text, " ")
		if label != "entry" || !slices.ContainsFunc(entries, func(e string) bool {
			return strings.HasPrefix(e, number+" ")
		}) {
			line(label, "%s", text)
		}
	}
	for _, text := range entries {
		line("entry", "%s", text)
	}
}

// splitLabel splits the label off a detail such as "expected: E_FENCED". before is the previous line's label. Only the
// label "since" continues over several lines.
func splitLabel(before, detail string) (label, text string) {
	label, text, found := strings.Cut(detail, ": ")
	switch {
	case !found || !isLabel(label):
		if before == "since" {
			return before, detail
		}
		return "detail", detail
	case label == "got":
		label = "actual"
	}
	return label, strings.TrimSpace(text)
}

// headline returns a one-line description of the failure, and further lines with details.
func (c *Case) headline() (string, []string) {
	head, rest := c.explainedHeadline()
	for i := range rest {
		rest[i] = c.withNames(rest[i])
	}
	return c.withNames(head), append(rest, sourceLines(c.Result.Failure)...)
}

// rawHeadline is like headline, but keeps the IDs instead of replacing them with users' names.
func (c *Case) rawHeadline() (string, []string) {
	f := c.Result.Failure
	head, rest, _ := strings.Cut(f.Text, "\n")
	var more []string
	for l := range strings.Lines(rest) {
		if l = strings.TrimSpace(l); l != "" {
			more = append(more, l)
		}
	}
	return head, more[:min(len(more), 9)]
}

// writePlanSize writes the size of the plan, and its original size if it was shrunk.
func (c *Case) writePlanSize(line func(label, format string, args ...any)) {
	if c.Was == nil {
		line("run", "%s", describePlanSize(&c.Result.Plan))
		return
	}
	line("run", "%s", describePlanSize(&c.Was.Was.Plan))
	more := ""
	if !c.Was.Whole {
		more = ", incomplete"
	}
	line("shrunk", "%s (after %d attempts%s)", describePlanSize(&c.Result.Plan), c.Was.Tried, more)
}

// writeFaultCount writes how many faults occurred and how many of them may be relevant, if the plan was not shrunk.
func (c *Case) writeFaultCount(line func(label, format string, args ...any)) {
	if c.Tape == nil || c.Was != nil {
		return
	}
	// Porcupine fails at the end of the run, when no fault looks relevant.
	if failedBy(&c.Result, check.Porcupine) {
		return
	}
	steps, all := c.relevantFaults(c.Tape.CausalPast(c.crux()), parseMentionedNumbers(c.Result.Failure.Text))
	n := 0
	for i := range c.Tape.Facts {
		if f := &c.Tape.Facts[i]; f.Kind == tape.FactFault && f.N != 0 && steps[f.Step] {
			n++
		}
	}
	if n < all {
		line("faults", "%d injected, of which %d may be related (shrinking shows which are needed)", all, n)
	}
}

func describePlanSize(p *plan.Plan) string {
	if l := p.Load; l != nil {
		return fmt.Sprintf("seed %d (%s): %s, %s, %s, %s per second",
			p.Seed, p.Profile, describe.Count(len(p.Faults), "fault"),
			describe.Count(p.Voters, "server"), describe.Count(l.Pages, "browser tab"),
			describe.Count(l.Messages+l.BusyRoom, "message"))
	}
	parts := []string{describe.Count(p.Machines(), "server"), describe.Count(p.Clients, "client"),
		describe.Count(len(p.Faults), "planned fault"), describe.Count(len(p.Ops), "operation")}
	if len(p.Moves) > 0 {
		parts = append(parts, describe.Count(len(p.Moves), "edge-case command"))
	}
	switch {
	case !p.Still:
		parts = append(parts, "random delays")
	case len(p.Deviations) == 0:
		parts = append(parts, "no random delays")
	default:
		parts = append(parts, describe.Count(len(p.Deviations), "scripted packet or disk event"))
	}
	return fmt.Sprintf("seed %d%s: %s",
		p.Seed, textIf(p.Profile != "", " ("+string(p.Profile)+")"), strings.Join(parts, ", "))
}
