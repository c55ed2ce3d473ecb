package tui

import (
	"slices"

	"parley/core/chat"
)

// The sections of the sidebar. Users create and arrange them in the web app, and can also collapse them here.

var builtInTitles = map[chat.SectionID]string{chat.StarredSection: "Starred", chat.RoomsSection: "Rooms",
	chat.DirectSection: "Direct messages"}

// section is a sidebar section and the rows allocated to it.
type section struct {
	chat.Section
	all []*conversation
	// scrollable holds the section's conversations that have no reserved sidebar row and may therefore scroll out of
	// view.
	scrollable []*conversation
	height     int // rows allocated to the scrollable conversations
}

func (s *section) title() string {
	title := builtInTitles[s.ID]
	if title == "" {
		title = oneLine(s.Name)
	}
	if s.Collapsed {
		return "▸ " + title
	}
	return title
}

// sectionsOf groups the listed conversations, and omits the optional sections that are empty. If the headings would
// take more than mostHeadings rows, all conversations share one heading.
func (m *model) sectionsOf(shown []*conversation, mostHeadings int) []section {
	var sections []section
	for _, s := range m.list.facts.Preferences.Sections() {
		sections = append(sections, section{Section: s})
	}
	for _, c := range shown {
		sections[c.section].all = append(sections[c.section].all, c)
	}
	sections = slices.DeleteFunc(sections, func(s section) bool {
		return len(s.all) == 0 && !s.Collapsed && s.ID != chat.RoomsSection && s.ID != chat.DirectSection
	})
	if len(sections) > max(mostHeadings, len(builtInTitles)) {
		return []section{{Section: chat.Section{Name: "Conversations"}, all: shown}}
	}
	return sections
}

func (m *model) isCollapsed(c *conversation) bool {
	return m.list.facts.Preferences.Sections()[c.section].Collapsed
}

// toggleOpenSection collapses or expands the section of the open conversation.
func (m *model) toggleOpenSection() {
	m.recountUnread()
	m.toggleSection(m.list.facts.Preferences.Sections()[m.main.in.section])
}

func (m *model) toggleSection(s chat.Section) {
	change := chat.ChangeSidebar{Op: chat.CollapseSection, Section: s.ID}
	if s.Collapsed {
		change.Op = chat.ExpandSection
	}
	m.runAsync(func() error { return m.backend.changeSidebar(change) }, func(err error) {
		if err != nil {
			m.showError(err)
		}
	})
}
