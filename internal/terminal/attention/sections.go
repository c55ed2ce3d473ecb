package attention

import (
	"slices"

	"parley/core/chat"
)

// WithSections returns a copy of the preferences that uses the sidebar sections from a server's response.
func (c Preferences) WithSections(list []chat.Section) Preferences {
	c.sections = list
	return c
}

var defaultSections = chat.DefaultSections()

// Sections returns the sidebar's sections from top to bottom. The caller must not change them.
func (c Preferences) Sections() []chat.Section {
	if len(c.sections) == 0 {
		return defaultSections
	}
	return c.sections
}

// SectionOf returns the index in Sections of the section that lists a conversation. A star takes precedence.
func (c Preferences) SectionOf(s *chat.Summary) int {
	sections := c.Sections()
	builtIn := chat.DirectSection
	if chat.IsRoom(s.Name) {
		builtIn = chat.RoomsSection
	}
	if s.Member && c.Starred(s.ID) {
		builtIn = chat.StarredSection
	} else if i := slices.IndexFunc(sections, func(section chat.Section) bool {
		_, found := slices.BinarySearch(section.Conversations, s.ID)
		return found
	}); i >= 0 {
		return i
	}
	return max(0, slices.IndexFunc(sections, func(section chat.Section) bool { return section.ID == builtIn }))
}
