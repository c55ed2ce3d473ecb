package tui

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"parley/core/chat"
)

// badge returns a conversation's sidebar badge, which shows a draft, mentions and the unread count.
func (m *model) badge(c *conversation) string {
	var parts []string
	if m.hasDraft(c) && c != m.main.in {
		parts = append(parts, faint("draft"))
	}
	s := c.indicator
	if s.Mentions > 0 && s.Muted {
		parts = append(parts, faint(fmt.Sprint("@", s.Mentions)))
	} else if s.Mentions > 0 {
		parts = append(parts, urgent(fmt.Sprint("@", s.Mentions)))
	}
	switch {
	case s.Unread > 99:
		parts = append(parts, "99+")
	case s.Unread > 0:
		parts = append(parts, fmt.Sprint(s.Unread))
	case s.Added:
		parts = append(parts, "new")
	}
	return strings.Join(parts, " ")
}

// heading records the sidebar row at which a section starts.
type heading struct {
	id chat.SectionID
	y  int
}

// sidebarEntries returns the rows of the sidebar. If not all conversations fit, those that need attention get rows
// first. The rest scroll in the remaining space, per section, so that a long list of rooms can't hide the DMs.
func (m *model) sidebarEntries(height int) []item {
	shown := m.sidebarConversations()
	entries := m.messageListEntries()
	sections := m.sectionsOf(shown, (height-len(entries))/2)
	free := max(0, height-len(entries)-len(sections))
	roomy := len(shown)+len(sections) <= free
	reserved := m.reserveRows(shown, free-1) // leave one row for the open conversation
	for i := range sections {
		s := &sections[i]
		s.scrollable = slices.DeleteFunc(slices.Clone(s.all), func(c *conversation) bool {
			return slices.Contains(reserved, c)
		})
	}
	shareRows(sections, m.main.in, free-len(reserved))
	m.peopleCache.visible = nil
	m.peopleCache.indexDirectory(m.list.directory)
	m.list.headings = nil
	for _, s := range sections {
		m.list.headings = append(m.list.headings, heading{s.ID, len(entries)})
		if roomy {
			entries = append(entries, item{})
		}
		entries = m.addSection(entries, s, reserved)
	}
	return entries
}

// messageListEntries returns the rows above the conversations, such as Mentions and Threads.
func (m *model) messageListEntries() []item {
	l := &m.list
	entries := []item{countedItem("Mentions", l.mentions, m.showMentions), countedItem("Threads", l.threads, m.showThreads)}
	if n := len(l.facts.Preferences.Saved); n > 0 {
		entries = append(entries, item{"Saved", faint(strconv.Itoa(n)), m.showSaved})
	}
	entries = append(entries, m.scheduledSidebarEntry()...)
	if l.facts.Preferences.OnlyUnread {
		entries = append(entries, item{faint("/only-unread"), faint("on"), func() { m.runCommand("/only-unread off") }})
	}
	return entries
}

func countedItem(label string, n int, open func()) item {
	if n == 0 {
		return item{label, "", open}
	}
	return item{bold(label), urgent(strconv.Itoa(n)), open}
}

// reserveRows chooses, by priority, the conversations that are always visible in the sidebar. Starred conversations get
// only a share of the rows, because they may have nothing unread. While the user is scrolling, only urgent
// conversations are reserved, so that there are rows left to scroll.
func (m *model) reserveRows(shown []*conversation, most int) (reserved []*conversation) {
	reserve := func(list []*conversation, upTo int, fits func(*conversation) bool) {
		for _, c := range list {
			if len(reserved) >= min(upTo, most) {
				return
			}
			if c != m.main.in && fits(c) && !slices.Contains(reserved, c) {
				reserved = append(reserved, c)
			}
		}
	}
	isUrgent := func(c *conversation) bool { return m.urgency(c) == urgencyPersonal }
	if m.list.openWhenScrolled == m.main.in {
		reserve(m.list.withUnread, most*2/3, isUrgent)
		return reserved
	}
	reserve(m.list.withUnread, most, isUrgent)
	reserve(shown, len(reserved)+(most-len(reserved))/3, func(c *conversation) bool { return c.indicator.Starred })
	reserve(m.list.withUnread, most, func(c *conversation) bool { return c.indicator.IsUnread() })
	reserve(shown, most, m.hasDraft)
	return reserved
}

// shareRows divides the free rows among the sections. The open conversation always gets a row.
func shareRows(sections []section, open *conversation, free int) {
	// give allocates at most the given number of rows, round-robin, among the matching sections.
	give := func(rows int, fits func(*section) bool) {
		for before := -1; before != free; {
			before = free
			for i := range sections {
				if s := &sections[i]; min(rows, free, len(s.scrollable)-s.height) > 0 && fits(s) {
					s.height++
					rows--
					free--
				}
			}
		}
	}
	isStarred := func(s *section) bool { return s.ID == chat.StarredSection }
	isDirect := func(s *section) bool { return s.ID == chat.DirectSection }
	give(1, func(s *section) bool { return slices.Contains(s.scrollable, open) })
	give(free*2/3, isStarred)
	give(free/2, isDirect)
	give(free, func(s *section) bool { return !isStarred(s) && !isDirect(s) })
	give(free, isStarred)
	give(free, isDirect)
}

// addSection appends a section's rows. It keeps the open conversation visible, unless the user has scrolled away from
// it.
func (m *model) addSection(entries []item, s section, reserved []*conversation) []item {
	top := m.list.scrollOffsets[s.ID]
	if i := slices.Index(s.scrollable, m.main.in); i >= 0 && m.list.openWhenScrolled != m.main.in &&
		(i < top || i >= top+s.height) {
		top = i - s.height/2
	}
	top = max(0, min(top, len(s.scrollable)-s.height))
	m.list.scrollTo(s.ID, top)
	window := s.scrollable[top : top+s.height]
	beyond := m.overflowIndicator("↑", s.scrollable[:top]) + m.overflowIndicator("↓", s.scrollable[top+s.height:])
	click := m.askWhereTo
	if s.Collapsed {
		click = func() { m.toggleSection(s.Section) }
	}
	title := m.ruler.cut(s.title(), m.layout.sidebar-4-m.ruler.width(beyond))
	entries = append(entries, item{faint(title), beyond, click})
	for _, c := range s.all {
		if !slices.Contains(window, c) && !slices.Contains(reserved, c) {
			continue
		}
		if c == m.main.in {
			m.layout.currentY = len(entries)
		}
		entries = append(entries, m.entryOf(c))
	}
	return entries
}

func (m *model) entryOf(c *conversation) item {
	it := item{right: m.badge(c), choose: func() { m.open(c) }}
	width := m.layout.sidebar - 4 - m.ruler.width(it.right)
	sign := ""
	if chat.IsRoom(c.Name) {
		it.left = m.shorten(c.label, width)
	} else if name, online := m.nameInList(c); online {
		it.left = m.ruler.cut(name, width-2)
		sign = " " + good(onlineSign)
	} else {
		it.left = name
	}
	switch {
	case c == m.main.in:
	case c.indicator.Muted:
		it.left = faint(it.left)
	case c.indicator.IsUnread():
		it.left = bold(it.left)
	}
	it.left += sign
	return it
}

// scrollList scrolls the section at row y of the sidebar.
func (m *model) scrollList(y, rows int) {
	l := &m.list
	for i, h := range slices.Backward(l.headings) {
		if h.y <= y || i == 0 {
			l.scrollTo(h.id, l.scrollOffsets[h.id]+rows)
			break
		}
	}
	l.openWhenScrolled = m.main.in
}

func (l *conversationList) scrollTo(id chat.SectionID, top int) {
	if l.scrollOffsets == nil {
		l.scrollOffsets = map[chat.SectionID]int{}
	}
	l.scrollOffsets[id] = top
}

// shorten truncates a room's name in the middle, because related rooms often differ only at the end.
func (m *model) shorten(label string, width int) string {
	if m.ruler.width(label) <= width {
		return label
	}
	end := ansi.TruncateLeft(label, ansi.StringWidth(label)-width/3, "")
	return m.ruler.cut(label, width-m.ruler.width(end)) + end
}

// overflowIndicator returns an arrow for the conversations that don't fit, with a count of those that are unread.
func (m *model) overflowIndicator(arrow string, list []*conversation) string {
	unread := 0
	paint := bold
	for _, c := range list {
		unread += min(1, m.urgency(c))
		if m.urgency(c) == urgencyPersonal {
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
	line := m.ruler.justify(" "+it.left, " "+it.right+" ", width)
	if current {
		return reversed(ansi.Strip(line))
	}
	return line
}
