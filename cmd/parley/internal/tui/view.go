package tui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"parley/internal/terminal/format"
)

// layout holds the positions and sizes of the screen's parts. The sidebar is on the left. To its right are the panes,
// with command output and any dialog below them. The status line and key hint bar are at the bottom.
type layout struct {
	sidebar    int // width of the sidebar, or 0 if it is hidden
	entries    []item
	currentY   int // sidebar row of the open conversation; 0 if not visible
	panes      []*pane
	fields     []renderedBox // each pane's draft field; empty while a dialog is open
	paneHeight int
	output     []string
	dialog     renderedBox
}

func (l *layout) dialogY() int { return l.paneHeight + len(l.output) }

const (
	minWidth          = 20
	minHeight         = 8
	twoPaneMinWidth   = 70
	threePaneMinWidth = 110
	bottomRows        = 2
	paneFrame         = 2 // rows for the title and the footer
	minBoxHeight      = 3 // one row plus its border
)

func (m *model) isTooSmall() bool { return m.width < minWidth || m.height < minHeight }

func (m *model) computeLayout() {
	m.layout = layout{}
	if m.isTooSmall() {
		return
	}
	l := &m.layout
	height := m.height - bottomRows
	listFits := m.width >= threePaneMinWidth || (m.width >= twoPaneMinWidth && m.thread == nil)
	if listFits && !m.listHidden {
		l.sidebar = min(30, max(22, m.width/5))
		l.entries = m.sidebarEntries(height)
	}
	width := m.width - l.sidebar
	forPanes := min(paneFrame+1+minBoxHeight, height-minBoxHeight)
	if d := m.dialog(); d != nil {
		l.dialog = m.drawDialog(d, width, height-paneFrame)
		forPanes = paneFrame
	}
	l.output = m.drawOutput(width, height-len(l.dialog.lines)-forPanes)
	l.paneHeight = height - len(l.dialog.lines) - len(l.output)
	if m.thread == nil || m.width < twoPaneMinWidth {
		m.placePane(m.active, l.sidebar, width)
		return
	}
	forThread := width * 9 / 20
	m.placePane(m.main, l.sidebar, width-forThread-1)
	m.placePane(m.thread, m.width-forThread, forThread)
}

func (m *model) placePane(p *pane, x, width int) {
	l := &m.layout
	p.x = x
	p.width = width
	var field renderedBox
	if m.dialog() == nil {
		field = m.drawDraft(p, max(1, (l.paneHeight-paneFrame-2)/3))
	}
	p.height = max(0, l.paneHeight-paneFrame-len(field.lines))
	l.panes = append(l.panes, p)
	l.fields = append(l.fields, field)
}

func (m *model) drawDraft(p *pane, height int) renderedBox {
	d := m.draftAt(p.place)
	lines, cursor := m.ruler.drawField(&d.Field, p.width-2*boxMargin, height)
	if d.Text() == "" {
		lines[0] = faint(p.placeholder())
	}
	title := ""
	if d.editing {
		title = bold("Edit your message")
	} else if files, _ := m.pastedFilesIn(d); files.paths != nil {
		title = bold(m.keys.keyName("send")+" offers to send the file: ") + files.label()
	} else if d.target != nil {
		title = bold("Reply to ") + m.quote(d.target.AsQuote())
	}
	if p != m.active || p.selected != 0 {
		return renderedBox{lines: m.ruler.box(title, lines, p.width, faint)}
	}
	cursor.X += boxMargin
	cursor.Y++
	return renderedBox{lines: m.ruler.box(title, lines, p.width, accent), cursor: &cursor}
}

func (at place) placeholder() string {
	switch c := at.in; {
	case c.Name == "":
		return ""
	case c.accessErr != nil:
		return "You cannot post here"
	case c.Archived:
		return "This conversation is archived"
	case c.canJoin():
		return "Press Enter to join " + c.label
	case at.root != 0:
		return "Reply in thread"
	case c.RepliesOnly:
		return "Only owners can post; reply in a thread"
	}
	return "Message " + at.in.label
}

func (m *model) View() tea.View {
	v := tea.View{AltScreen: true, ReportFocus: true, MouseMode: tea.MouseModeCellMotion, WindowTitle: m.windowTitle()}
	v.KeyboardEnhancements.ReportAlternateKeys = true
	if m.isTooSmall() {
		v.Content = m.ruler.cut(fmt.Sprintf("Needs at least %d×%d", minWidth, minHeight), m.width)
		return v
	}
	l := &m.layout
	lines := m.drawPane(l.panes[0], l.fields[0])
	if len(l.panes) > 1 {
		lines = joinColumns(lines, faint("│"), m.drawPane(l.panes[1], l.fields[1]))
	}
	lines = slices.Concat(lines, l.output, l.dialog.lines)
	if l.sidebar > 0 {
		lines = joinColumns(m.drawSidebar(len(lines)), "", lines)
	}
	v.Content = strings.Join(append(lines, m.statusLine(), m.keyHintBar()), "\n")
	v.Cursor = m.cursor()
	return v
}

func joinColumns(left []string, edge string, right []string) []string {
	for i := range left {
		left[i] += edge + right[i]
	}
	return left
}

// padded truncates or zero-pads a list to n elements.
func padded[T any](list []T, n int) []T {
	whole := make([]T, n)
	copy(whole, list)
	return whole
}

func (m *model) cursor() *tea.Cursor {
	l := &m.layout
	if at := l.dialog.cursor; at != nil {
		return tea.NewCursor(l.sidebar+at.X, l.dialogY()+at.Y)
	}
	for i, p := range l.panes {
		if at := l.fields[i].cursor; at != nil {
			return tea.NewCursor(p.x+at.X, l.paneHeight-len(l.fields[i].lines)+at.Y)
		}
	}
	return nil
}

// emptyRows returns the padding above a short conversation, which aligns it with the draft field. A thread is aligned
// to the top.
func (p *pane) emptyRows() int {
	if p.root != 0 {
		return 0
	}
	return p.height - len(p.inView())
}

func (m *model) drawPane(p *pane, field renderedBox) []string {
	lines := padded([]string{m.title(p)}, 1+p.emptyRows())
	for _, r := range p.inView() {
		margin := " "
		if r.kind != spacerRow && r.seq == p.selected {
			margin = accent("▌")
		} else if r.kind == mentionRow {
			margin = urgent("▏")
		}
		lines = append(lines, margin+r.text)
	}
	lines = append(padded(lines, 1+p.height), m.paneFooter(p))
	for i := range lines {
		lines[i] = m.ruler.fit(lines[i], p.width)
	}
	// In a very short terminal, the output leaves room only for the draft field.
	above := m.layout.paneHeight - len(field.lines)
	return append(lines[:above], field.lines...)
}

func (m *model) title(p *pane) string {
	c := p.in
	if p.root != 0 {
		return m.ruler.justify(titled(" Thread ")+" "+faint("in "+c.label), faint(" × "), p.width)
	}
	var facts []string
	if c.Private && !c.Group {
		facts = append(facts, "private")
	}
	if c.Guests > 0 {
		facts = append(facts, format.Count(c.Guests, "guest"))
	}
	if localTime := m.localTimeOf(c); localTime != "" {
		facts = append(facts, localTime+" local time")
	}
	if c.indicator.Starred {
		facts = append(facts, "starred")
	}
	if m.isClosed(c) {
		facts = append(facts, "closed")
	}
	if m.isMuted(c) {
		facts = append(facts, "muted")
	}
	if c.Topic != "" {
		facts = append(facts, addHyperlinks(oneLine(c.Topic)))
	}
	return titled(" "+cmp.Or(c.label, "Parley")+" ") + " " + faint(strings.Join(facts, " · "))
}

// paneFooter returns the line below a pane's messages: the completions, or else the typing indicator and the scroll
// status.
func (m *model) paneFooter(p *pane) string {
	if words := m.completion.view(m.userGroups); words != "" && p == m.active && m.dialog() == nil {
		return " " + words
	}
	var names []string
	for _, t := range m.typists {
		if t.Conversation == p.in.ID && t.Root == p.root {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	right := ""
	switch {
	case p.selected != 0:
		right = faint(m.hitNumber(p) + fmt.Sprintf("message %d ", p.selected))
	case p.loaded && p.top.seq != 0 && m.dialog() == nil:
		right = accent("↓ more") + faint(" "+m.keys.keyName("page-down")+", "+m.keys.keyName("end")+" ")
	case p.hasUnreadAbove() && m.dialog() == nil:
		right = accent("↑ unread") + faint(" "+m.keys.keyName("end")+" skips ")
	default:
		right = cmp.Or(m.threadIndicator(p), m.scheduledIndicator(p))
	}
	return m.ruler.justify(" "+m.paint.Typists(names), right, p.width)
}

func (m *model) statusLine() string {
	connection := good("●") + " " + faint(oneLine(m.paint.Me+" on "+m.state.Server))
	switch {
	case m.state.Outage != "":
		connection = urgent("○ " + m.state.Outage)
	case !m.list.loaded:
		connection = faint("○ connecting to " + oneLine(m.state.Server))
	}
	var parts []string
	if n := m.countPending(); n > 0 {
		parts = append(parts, fmt.Sprintf("%d pending", n))
	}
	switch unread := m.unreadElsewhere(); {
	case m.state.Outage != "":
	case m.state.Busy != "":
		parts = append(parts, m.state.Busy)
	case m.output.transient:
		parts = append(parts, m.output.lines[0])
	case m.layout.sidebar == 0 && unread != "":
		parts = append(parts, unread)
	case m.list.rules.SilentAt(m.now):
		parts = append(parts, faint("notifications paused"))
	}
	news := " " + strings.Join(parts, " · ")
	connection = m.ruler.cut(connection, max(m.width/5, m.width-m.ruler.width(news)-2))
	return m.ruler.justify(news, " "+connection+" ", m.width)
}

// unreadElsewhere summarises the other conversations while the sidebar is hidden. It names the most recent one that has
// a mention or DM for the user.
func (m *model) unreadElsewhere() string {
	var newest *conversation
	unread := 0
	for _, c := range m.list.all {
		if c == m.main.in || m.urgency(c) == urgencyNone {
			continue
		}
		unread++
		if m.urgency(c) == urgencyPersonal && (newest == nil || c.LastIndex > newest.LastIndex) {
			newest = c
		}
	}
	var parts []string
	if newest != nil {
		parts = append(parts, urgent(m.ruler.cut(newest.label, m.width/3))+" "+m.badge(newest))
		unread--
	}
	if unread > 0 {
		parts = append(parts, bold(fmt.Sprintf("unread in %d more", unread)))
	}
	return strings.Join(parts, " · ")
}

// windowTitle returns the window title, which counts the conversations with unread messages that notify the user.
func (m *model) windowTitle() string {
	if n := count(m.list.withUnread, func(c *conversation) bool { return c.indicator.Personal }); n > 0 {
		return fmt.Sprintf("(%d) Parley", n)
	}
	return "Parley"
}

func count[T any](list []T, fits func(T) bool) (n int) {
	for _, x := range list {
		if fits(x) {
			n++
		}
	}
	return n
}
