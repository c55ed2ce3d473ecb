package tui

import (
	"fmt"
	"strings"
	"time"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// output holds the text that commands have printed. It never takes focus from the draft, because it can appear at any
// time.
type output struct {
	lines []string
	// transient is true if the output is a single line that is shown temporarily in the status line.
	transient bool
	since     time.Time
	// isHelp is true if the output is the help text, which q also closes, as in a pager.
	isHelp bool

	rows   []string // lines wrapped to width
	width  int
	offset int
	hidden int // number of rows that didn't fit
}

const briefOutputDuration = 6 * time.Second

// print appends sanitised lines, which stay until Esc or the next command.
func (m *model) print(lines ...string) {
	if m.output.transient {
		m.output = output{}
	}
	m.output.lines = append(m.output.lines, lines...)
	m.output.rows = nil
}

// flash shows a routine message temporarily in the status line, or as normal output if it doesn't fit there.
func (m *model) flash(line string) {
	const serverColumns = 16
	m.print(line)
	fits := m.ruler.width(line) <= m.width-serverColumns && !strings.Contains(line, "\n")
	m.output.transient = fits && len(m.output.lines) == 1 && m.state.Outage == ""
	m.output.since = m.now
}

// showError prints an error and its hint in the output box. It does nothing if err is nil.
func (m *model) showError(err error) {
	if err != nil {
		p := problem.From(err)
		m.print(strings.TrimSpace(safe.Text(p.Text) + "\n" + safe.Text(p.Hint)))
	}
}

func (m *model) handlePrinted(p linemode.CommandOutput) {
	switch moved := m.finishSwitch(p); {
	case moved:
	case p.Ends != nil && !p.Failed && len(p.Lines) == 1:
		m.flash(p.Lines[0])
	case len(p.Lines) > 0:
		m.print(p.Lines...)
	}
	if p.Field != nil {
		m.showFieldPrompt(p.Field)
	} else if p.Prompt != "" {
		m.showVerbPrompt(p)
	}
	if p.UnreadFrom.Seq != 0 {
		m.marks.KeepUnread(p.UnreadFrom)
	}
	if p.Ends != nil {
		m.list.stale.all = true
		m.endFieldPrompts()
	}
}

// showVerbPrompt opens a dialog for a prompt from a line-mode verb.
func (m *model) showVerbPrompt(p linemode.CommandOutput) {
	d := &dialog{title: strings.TrimSuffix(p.Prompt, ": "), onCancel: m.backend.Interrupt}
	if m.ruler.width(d.title) > m.width/2 {
		d.note = d.title
		d.title = ""
	}
	if question, wantsY := strings.CutSuffix(p.Prompt, " [y/N]: "); wantsY {
		// Require Enter instead of a single key, because this prompt can appear while the user is typing.
		d.title = ""
		d.note = question + "\nType y and press Enter to confirm. Anything else cancels."
		d.enterLabel = "answer"
	}
	if p.Secret {
		d.kind = secretDialog
	}
	d.onEnter = func(text string) {
		m.closeDialog(d)
		m.output = output{}
		m.backend.Answer(text)
	}
	m.pushDialog(d)
}

// drawOutput renders the box with command output in at most height rows.
func (m *model) drawOutput(width, height int) []string {
	o := &m.output
	if len(o.lines) == 0 || o.transient || height < minBoxHeight {
		o.hidden = 0
		return nil
	}
	if o.rows == nil || o.width != width {
		o.rows = m.ruler.wrap(addHyperlinks(strings.Join(o.lines, "\n")), width-2*boxMargin)
		o.width = width
	}
	o.hidden = max(0, len(o.rows)-(height-2))
	o.offset = max(0, min(o.offset, o.hidden))
	title := m.keys.keyName("back") + " closes"
	if o.hidden > 0 {
		title += fmt.Sprintf(" · %s and %s scroll · %d more",
			m.keys.keyName("page-up"), m.keys.keyName("page-down"), o.hidden-o.offset)
	}
	return m.ruler.box(faint(title), o.rows[o.offset:o.offset+len(o.rows)-o.hidden], width, faint)
}
