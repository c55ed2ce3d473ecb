package chatmodel

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
)

// This file models an account's sidebar sections, as specified in docs/internals/rules/conversations.md.

var defaultSidebar = []chat.Section{{ID: 1}, {ID: 2}, {ID: 3}}

// Sidebar returns a copy of the account's sections at a position, including the built-in sections.
func (a *Account) Sidebar(pos uint64) []chat.Section {
	list := slices.Clone(*cmp.Or(a.sidebar.at(pos), &defaultSidebar))
	for i := range list {
		list[i].Conversations = slices.Clone(list[i].Conversations)
	}
	return list
}

// listedSections is the sidebar as ListChoices returns it.
func (a *Account) listedSections(pos uint64) []chat.Section {
	list := a.Sidebar(pos)
	return valueIf(!slices.EqualFunc(list, defaultSidebar, sameSection), list)
}

func (m *Model) changeSidebar(by *Account, c chat.ChangeSidebar) chat.Result {
	list := by.Sidebar(Now)
	id := c.Section
	if c.Op == chat.CreateSection {
		id = chat.SectionID(m.stamp.Index + 3)
		list = append(list, chat.Section{ID: id})
	}
	find := func(id chat.SectionID) int {
		return slices.IndexFunc(list, func(s chat.Section) bool { return s.ID == id })
	}
	is := func(ops ...chat.SidebarOp) bool { return slices.Contains(ops, c.Op) }
	if find(id) < 0 {
		return errorResult(chat.NoSuchSection)
	}
	if id <= 3 && is(chat.RenameSection, chat.DeleteSection) {
		return errorResult(chat.NotAllowed)
	}
	section := &list[find(id)]
	if is(chat.CreateSection, chat.RenameSection) {
		if r := validateTextLine("section-name", cmp.Or(c.Name, " "), 80); r.Code != chat.OK {
			return r
		}
		section.Name = c.Name
	}
	if is(chat.CollapseSection, chat.ExpandSection) {
		section.Collapsed = is(chat.CollapseSection)
	}
	if is(chat.MoveToSection) && c.Conversation == 0 {
		return errorResult(chat.NoSuchRoom)
	}
	placed := 0
	if is(chat.CreateSection, chat.MoveToSection) && c.Conversation != 0 {
		placed = moveToSection(list, c.Conversation, valueIf(id > 3, id))
	}
	if moved := *section; is(chat.DeleteSection) || (is(chat.CreateSection, chat.MoveSection) && c.Before != id) {
		list = slices.Delete(list, find(id), find(id)+1)
		if to := find(c.Before); !is(chat.DeleteSection) {
			list = slices.Insert(list, (to+len(list)+1)%(len(list)+1), moved) // an index of -1 appends
		}
	}
	switch {
	case len(list)-3 > m.sizes.Sections:
		return chat.Result{Code: chat.SidebarFull, Label: fmt.Sprint("sections=", m.sizes.Sections)}
	case placed > m.sizes.SectionConversations:
		return chat.Result{Code: chat.SidebarFull,
			Label: fmt.Sprint("section-conversations=", m.sizes.SectionConversations)}
	case !slices.EqualFunc(list, by.Sidebar(Now), sameSection):
		by.sidebar.set(m.stamp.Index, &list)
		m.push.used = true // feeds are notified as they are for preferences
	}
	return chat.Result{Seq: uint64(valueIf(is(chat.CreateSection), id))}
}

// moveToSection moves a conversation to one section, or to none if in is 0. It returns the total number of placed
// conversations.
func moveToSection(list []chat.Section, id chat.ConversationID, in chat.SectionID) (placed int) {
	for i, s := range list {
		ids := slices.DeleteFunc(s.Conversations, func(other chat.ConversationID) bool { return other == id })
		if s.ID == in {
			ids = append(ids, id)
		}
		list[i].Conversations = slices.Sorted(slices.Values(ids))
		placed += len(ids)
	}
	return placed
}

func sameSection(a, b chat.Section) bool {
	return a.ID == b.ID && a.Name == b.Name && a.Collapsed == b.Collapsed && slices.Equal(a.Conversations, b.Conversations)
}

func sectionsDiffer(got, want []chat.Section) *difference {
	return listsDifferBy(sameSection, got, want, formatFields)
}
