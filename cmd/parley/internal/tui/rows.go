package tui

import (
	"fmt"
	"math"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// message is a message and its cached rendering.
type message struct {
	event.Event
	rows      []row
	renderKey renderKey // the parameters that rows was rendered with
}

// renderKey holds everything that a message's rendering depends on, apart from the message itself.
type renderKey struct {
	ruler    textMeasurer
	width    int
	heading  bool
	inThread bool
	search   *resultList // the search whose matches are highlighted; may be nil
}

// row is one line of a pane. The rows of a pane are sorted by seq.
type row struct {
	text string
	// seq is the message that the row belongs to or precedes. It is 0 above all messages and seqAfterAll below them.
	seq  uint64
	kind rowKind
}

const seqAfterAll = math.MaxInt64

type rowKind uint8

const (
	spacerRow rowKind = iota // not part of a message
	textRow
	mentionRow
	repliesRow // a click opens the thread
)

const (
	groupingInterval   = 5 * time.Minute // one author's messages within this interval share a heading
	spacedLayoutHeight = 30              // from this height, a blank row precedes each heading
	indent             = "  "            // indents text so that it can't spoof a heading
)

func (m *model) layOutRows(p *pane) {
	p.rows = p.rows[:0]
	if text := m.historyHeader(p); text != "" {
		for _, line := range m.ruler.wrap(text, p.width-2) {
			p.rows = append(p.rows, row{text: faint(line)})
		}
	}
	previous := &message{}
	awaitsNew := p.showNewDivider
	p.noticeRows = map[uint64]int{}
	private := m.privateItemsIn(p)
	for _, msg := range p.messages {
		rowsBefore := len(p.rows)
		private = m.addPrivateItems(p, private, msg.Seq)
		if len(p.rows) > rowsBefore { // the next message needs its own heading
			previous = &message{Event: event.Event{Seq: previous.Seq, Date: previous.Date, Notice: !msg.Notice}}
		}
		isNew := awaitsNew && msg.Seq > p.newDividerAfter && !msg.Own()
		awaitsNew = awaitsNew && !isNew
		m.addMessage(p, previous, msg, isNew)
		previous = msg
	}
	m.addPrivateItems(p, private, seqAfterAll)
	for _, o := range m.outgoingIn(p) {
		for _, line := range m.outgoingLines(o, p.width-2) {
			p.rows = append(p.rows, row{text: line, seq: seqAfterAll})
		}
	}
	p.placeView()
	m.showMatch(p)
}

// historyHeader returns the status text shown above the messages.
func (m *model) historyHeader(p *pane) string {
	switch {
	case p.failure != nil:
		return safe.Text(problem.From(p.failure).Text)
	case p.in.Name == "" && m.list.loaded:
		return m.keys.keyName("go-to") + " finds people and rooms."
	case p.in.Name == "" && m.startsOffline():
		return m.keys.keyName("go-to") + " opens a conversation by its full name, such as #general."
	case !p.loaded && m.state.Outage != "":
		return "Messages will load when you reconnect. You can keep writing."
	case !p.loaded || p.hasOlder:
		return "Loading…"
	case len(p.notes) > 0:
		return strings.Join(p.notes, "\n")
	case p.root != 0:
		return ""
	case len(p.messages) == 0:
		return "No messages yet."
	}
	return "There are no earlier messages."
}

func (m *model) addMessage(p *pane, previous, msg *message, isNew bool) {
	between := m.dividerAbove(p, previous, msg, isNew)
	mayContinue := between == "" && previous.Notice == msg.Notice
	continues := mayContinue &&
		(msg.Notice || (previous.Author() == msg.Author() && msg.Date-previous.Date < groupingInterval.Milliseconds()))
	if !continues && m.height >= spacedLayoutHeight {
		p.rows = append(p.rows, row{seq: msg.Seq})
	}
	if between != "" {
		p.rows = append(p.rows, row{text: between, seq: msg.Seq})
	}
	if s := (renderKey{m.ruler, p.width - 2, !continues, p.root != 0, m.searchThatFound(&msg.Event)}); msg.rows == nil ||
		msg.renderKey != s {
		msg.rows = m.renderMessage(&msg.Event, s)
		msg.renderKey = s
	}
	p.rows = append(p.rows, msg.rows...)
	for _, line := range m.annotationsBelow(p, msg.Seq) {
		p.rows = append(p.rows, row{indent + faint(line), msg.Seq, textRow})
	}
}

// dividerAbove returns the divider for a new day, for unread messages or for a thread's replies. It is "" for most
// messages.
func (m *model) dividerAbove(p *pane, previous, msg *message, isNew bool) string {
	at := m.timeOf(msg.Date)
	width := p.width - 2
	switch nextDay := !sameDay(m.timeOf(previous.Date), at); {
	case isNew && nextDay:
		return urgent(divider(m.day(at)+", new", width))
	case isNew:
		return urgent(divider("new", width))
	case nextDay:
		return faint(divider(m.day(at), width))
	case p.root != 0 && previous.Seq == p.root:
		return faint(divider("replies", width))
	}
	return ""
}

func (m *model) timeOf(ms int64) time.Time { return time.UnixMilli(ms).In(m.now.Location()) }

func sameDay(a, b time.Time) bool { return a.YearDay() == b.YearDay() && a.Year() == b.Year() }

func (m *model) day(t time.Time) string {
	switch {
	case sameDay(t, m.now):
		return "Today"
	case sameDay(t, m.now.AddDate(0, 0, -1)):
		return "Yesterday"
	case t.Year() == m.now.Year():
		return t.Format("Monday, 2 January")
	}
	return t.Format("Monday, 2 January 2006")
}

func divider(label string, width int) string {
	rest := max(0, width-len(label)-2)
	return strings.Repeat("─", rest/2) + " " + label + " " + strings.Repeat("─", rest-rest/2)
}

func (m *model) renderMessage(e *event.Event, s renderKey) (rows []row) {
	add := func(kind rowKind, text string) {
		for _, line := range m.ruler.wrap(text, s.width-len(indent)) {
			rows = append(rows, row{indent + line, e.Seq, kind})
		}
	}
	kind := textRow
	if e.IsMention() {
		kind = mentionRow
	}
	if s.heading && !e.Notice {
		rows = append(rows, row{m.heading(e, s.width), e.Seq, kind})
	}
	if e.ReplyTo != 0 && !e.Unsent() && (!s.inThread || e.Root() == 0) {
		add(kind, faint(m.ruler.cut("↳ "+m.quote(e.Quote), s.width-len(indent))))
	}
	add(kind, s.search.highlight(m.bodyWithOriginals(e, s.width-len(indent), forwardDepth)))
	if len(e.Buttons) > 0 {
		add(kind, formatButtons(e.Buttons))
	}
	if a := e.Activity; a != nil && !e.Unsent() && (len(a.Reactions) > 0 || a.PinnedBy != "") {
		add(kind, formatReactions(a))
	}
	if a := e.Activity; a != nil && a.Replies > 0 && !s.inThread {
		add(repliesRow, m.ruler.cut(formatReplyCount(a), s.width-len(indent)))
	}
	return rows
}

// heading renders a message's author and time. If the display name doesn't fit it is dropped, because it can be spoofed
// and the account name must stay visible.
func (m *model) heading(e *event.Event, width int) string {
	clock := "  " + faint(m.timeOf(e.Date).Format("15:04"))
	if line := withAttribute(boldOn, m.paint.Author(e)) + clock; m.ruler.width(line) <= width {
		return line
	}
	short := *e
	short.DisplayName = ""
	return bold(m.paint.Author(&short)) + clock
}

func (m *model) quote(q *event.Quote) string {
	switch {
	case q == nil:
		return "an earlier message"
	case q.Body == "":
		return oneLine(q.From) + ": (" + render.RemovalReason(q) + ")"
	}
	return oneLine(q.From) + ": " + oneLine(m.paint.Excerpt(q.Body))
}

func (m *model) body(e *event.Event) string {
	switch {
	case e.Unsent():
		return faint("(" + render.RemovalReason(e.AsQuote()) + ")")
	case e.Notice:
		return faint("· " + addHyperlinks(oneLine(e.Author()+" "+render.CurrentWording(e))))
	}
	var lines []string
	body, files, preview := event.CutPreview(render.ReadableBody(e, m.now.Location()), e.Files)
	if text, _ := event.CutFiles(body, files); text != "" {
		lines = append(lines, m.formatted(text))
	}
	if preview.URL != "" {
		lines = append(lines, faint(render.PreviewLine(preview)))
	}
	for _, f := range files {
		lines = append(lines, accent("↓ "+render.FileName(f))+" "+faint(render.FileSize(f)))
	}
	if e.Edited && e.Body != chat.ReplacedBody {
		return strings.Join(lines, "\n") + " " + faint("(edited)")
	}
	return strings.Join(lines, "\n")
}

func (m *model) formatted(text string) string {
	painted := strings.TrimPrefix(strings.ReplaceAll(m.paint.LinkedText(text, asHyperlink), safe.Continuation, "\n"),
		"\n")
	if !m.paint.Formats() {
		return addHyperlinks(painted)
	}
	return painted
}

// formatReactions renders a message's reactions, with the user's own in brackets. A non-breaking space keeps each emoji
// with its count.
func formatReactions(a *chat.Activity) string {
	var parts []string
	for _, r := range a.Reactions {
		part := fmt.Sprintf("%s\u00a0%d", oneLine(r.Emoji), r.Count)
		if strings.HasSuffix(r.Emoji, "\u20e3") { // a keycap, such as a vote in a poll, is drawn as a bare digit
			part = fmt.Sprintf("%s\u00a0×%d", oneLine(r.Emoji), r.Count)
		}
		if r.Mine {
			part = accent("[" + part + "]")
		}
		parts = append(parts, part)
	}
	if a.PinnedBy != "" {
		parts = append(parts, faint("pinned by "+oneLine(a.PinnedBy)))
	}
	return strings.Join(parts, "  ")
}

func formatReplyCount(a *chat.Activity) string {
	text := accent(fmt.Sprintf("%d replies", a.Replies))
	if a.Replies == 1 {
		text = accent("1 reply")
	}
	if a.Unread > 0 {
		text += " " + urgent(fmt.Sprintf("(%d new)", a.Unread))
	}
	return text + " " + faint(oneLine(strings.Join(a.Repliers, ", ")))
}

func (m *model) outgoingLines(o *outgoingMessage, width int) (lines []string) {
	if m.height >= spacedLayoutHeight {
		lines = append(lines, "")
	}
	state := o.state()
	if o.isPending() && !o.withdrawn && m.state.Outage != "" {
		state += " · " + m.keys.keyName("unsent") + " withdraws"
	}
	lines = append(lines, bold(m.paint.Name(m.paint.Me))+"  "+faint(state))
	for _, line := range m.ruler.wrap(m.formatted(chat.WithoutPreview(o.Body)), width-len(indent)) {
		lines = append(lines, indent+line)
	}
	return lines
}
