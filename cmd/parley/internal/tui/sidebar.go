package tui

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"parley/core/chat"
)

// badge says what a conversation has: a draft, mentions, and unread messages.
func (m *model) badge(c *conversation) string {
	var parts []string
	if m.hasDraft(c) && c != m.main.in {
		parts = append(parts, faint("draft"))
	}
	if c.Mentions > 0 {
		parts = append(parts, urgent(fmt.Sprint("@", c.Mentions)))
	}
	switch n := c.unread(); {
	case n == 0 || m.muted(c) || !c.Member:
	case n > 99:
		parts = append(parts, "99+")
	default:
		parts = append(parts, fmt.Sprint(n))
	}
	return strings.Join(parts, " ")
}

// sidebarEntries gives the rows of the sidebar. Rooms and direct messages scroll apart, so that many rooms hide nobody.
func (m *model) sidebarEntries(height int) []item {
	var rooms, direct []*conversation
	mentions := uint64(0)
	for _, c := range m.shown() {
		mentions += c.Mentions
		if chat.IsRoom(c.Name) {
			rooms = append(rooms, c)
		} else {
			direct = append(direct, c)
		}
	}
	entries := []item{
		counted("Mentions", int(mentions), m.showMentions), counted("Threads", len(m.list.threads), m.showThreads),
	}
	free := height - len(entries) - 4 // each section has a gap and a heading
	forDirect := min(len(direct), max(free/3, free-len(rooms)))
	entries = m.addSection(entries, "Rooms", rooms, &m.list.roomsTop, min(len(rooms), free-forDirect))
	m.layout.directY = len(entries)
	entries = m.addSection(entries, "Direct", direct, &m.list.directTop, forDirect)
	m.list.revealed = m.main.in
	return entries
}

func counted(label string, n int, open func()) item {
	if n == 0 {
		return item{label, "", open}
	}
	return item{bold(label), urgent(strconv.Itoa(n)), open}
}

// addSection adds height conversations from top on.
func (m *model) addSection(entries []item, title string, list []*conversation, top *int, height int) []item {
	if i := slices.Index(list, m.main.in); i >= 0 && m.list.revealed != m.main.in && (i < *top || i >= *top+height) {
		*top = i - height/2
	}
	*top = max(0, min(*top, len(list)-height))
	beyond := m.outOfSight("↑", list[:*top]) + m.outOfSight("↓", list[*top+height:])
	entries = append(entries, item{}, item{faint(title), beyond, m.askWhereTo})
	for _, c := range list[*top : *top+height] {
		it := item{right: m.badge(c), choose: func() { m.open(c) }}
		it.left = m.shorten(c.label, m.layout.sidebar-4-m.ruler.width(it.right))
		switch {
		case c == m.main.in:
			m.layout.currentY = len(entries)
		case m.urgency(c) != nothingNew:
			it.left = bold(it.left)
		case m.muted(c):
			it.left = faint(it.left)
		}
		entries = append(entries, it)
	}
	return entries
}

// shorten keeps the end of a room's name, because related rooms often differ only there.
func (m *model) shorten(label string, width int) string {
	if m.ruler.width(label) <= width || !chat.IsRoom(label) {
		return label
	}
	end := ansi.TruncateLeft(label, ansi.StringWidth(label)-width/3, "")
	return m.ruler.cut(label, width-m.ruler.width(end)) + end
}

// outOfSight points to conversations that do not fit, and counts those with something unread.
func (m *model) outOfSight(arrow string, list []*conversation) string {
	unread := 0
	paint := bold
	for _, c := range list {
		unread += min(1, m.urgency(c))
		if m.urgency(c) == forMe {
			paint = urgent
		}
	}
	switch {
	case unread > 0:
		return " " + paint(fmt.Sprint(arrow, unread))
	case len(list) > 0:
		return " " + faint(arrow)
	}
	return ""
}

func (m *model) drawSidebar(height int) []string {
	lines := make([]string, height)
	edge := faint("│")
	for i, it := range padded(m.layout.entries, height) {
		lines[i] = m.drawItem(it, m.layout.sidebar-1, i > 0 && i == m.layout.currentY) + edge
	}
	return lines
}

func (m *model) drawItem(it item, width int, current bool) string {
	line := m.ruler.spread(" "+it.left, " "+it.right+" ", width)
	if current {
		return reversed(ansi.Strip(line))
	}
	return line
}
