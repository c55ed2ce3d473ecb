package replica

import (
	"strings"
	"time"

	"parley/core/chat"
)

// ListPeople asks for a page of the user directory, with names that sort after After. If Only is set, it asks instead
// for the users in that comma-separated list of names. Names that are unknown or not visible to the account are
// omitted.
type ListPeople struct {
	After string
	Only  string
	Limit int
}

// People is the response to ListPeople.
type People struct {
	List []chat.Person
	More bool
}

// directoryEntryBytes is the approximate size of a directory entry, excluding its profile text.
const directoryEntryBytes = 2 * perName

func (q ListPeople) price(m *Machine) (messages, bytes int) {
	return 0, m.listLimit(q.Limit) * (directoryEntryBytes + chat.MaxDisplayName + chat.MaxTitle + chat.MaxStatus)
}

func (q ListPeople) answer(m *Machine, a asking) {
	var people People
	if q.Only == "" {
		people.List, people.More = m.chat.People(a.uid, q.After, m.listLimit(q.Limit))
	}
	for name := range strings.SplitSeq(q.Only, ",") {
		if p, ok := m.chat.Person(a.uid, name); ok && len(people.List) < m.listLimit(q.Limit) {
			people.List = append(people.List, p)
		}
	}
	m.shares.chargeRead(m, a.fetch.place, time.Duration(people.size())*costOfReading+m.costOfVisibilityCheck(a.uid))
	m.respondNow(a, Reply{People: &people})
}

// costOfVisibilityCheck returns the cost of working out which users an account can see. For a guest, this may scan all
// accounts.
func (m *Machine) costOfVisibilityCheck(uid chat.UID) time.Duration {
	if !m.chat.IsGuest(uid) {
		return 0
	}
	return time.Duration(m.chat.Len()) * costOfMessage
}

func (p *People) size() (n int) {
	for i := range p.List {
		n += directoryEntryBytes + len(p.List[i].DisplayName) + len(p.List[i].Title) + len(p.List[i].Status) +
			len(p.List[i].Zone)
	}
	return n
}

// ListUserGroups asks for a page of the user groups that the account can see, with names that sort after After. If Only
// is set, it asks for the group with that name, and returns an empty list if there is none. Push.UserGroupsChanged
// tells the client when to ask again.
type ListUserGroups struct {
	After string
	Only  string
}

// UserGroupList is the response to ListUserGroups.
type UserGroupList struct {
	List []chat.UserGroup
	More bool
}

// userGroupOverheadBytes is the approximate size of a user group in a response, excluding its description, members and
// managers.
const userGroupOverheadBytes = 2 * perName

func (ListUserGroups) price(m *Machine) (messages, bytes int) {
	sizes := m.chat.Sizes()
	people := sizes.ListedGroupMembers + sizes.UserGroupMembers + sizes.UserGroupManagers
	return 0, people*perName + sizes.ListedUserGroups*(userGroupOverheadBytes+chat.MaxUserGroupDescription)
}

func (q ListUserGroups) answer(m *Machine, a asking) {
	page := q.page(m.chat, a.uid)
	m.shares.chargeRead(m, a.fetch.place, time.Duration(page.size())*costOfReading+m.costOfVisibilityCheck(a.uid))
	m.respondNow(a, Reply{UserGroups: &page})
}

func (q ListUserGroups) page(s *chat.State, viewer chat.UID) (page UserGroupList) {
	if q.Only != "" {
		if g, found := s.UserGroups().Find(viewer, 0, q.Only); found {
			page.List = append(page.List, g)
		}
		return page
	}
	sizes := s.Sizes()
	people := 0
	for g := range s.UserGroups().After(viewer, q.After) {
		if len(page.List) == sizes.ListedUserGroups || people >= sizes.ListedGroupMembers {
			page.More = true
			break
		}
		page.List = append(page.List, g)
		people += len(g.Members) + len(g.Managers)
	}
	return page
}

func (l *UserGroupList) size() (n int) {
	for i := range l.List {
		g := &l.List[i]
		n += userGroupOverheadBytes + len(g.Description) + perName*(len(g.Members)+len(g.Managers))
	}
	return n
}

// ListEmoji asks for a page of the custom emoji whose names sort after After. If Only is set, it asks instead for the
// emoji in that comma-separated list of names. Unknown names are omitted.
type ListEmoji struct {
	After string
	Only  string
	Limit int // at most 500, which is also the default
}

// EmojiList is the response to ListEmoji.
type EmojiList struct {
	List   []chat.CustomEmoji
	More   bool
	MayAdd bool // whether the account may add emoji
}

const maxEmojiPage = 500

func (q ListEmoji) limit() int { return clampPage(q.Limit, maxEmojiPage, maxEmojiPage) }

func (q ListEmoji) price(*Machine) (messages, bytes int) { return 0, q.limit() * listItemBytes }

func (q ListEmoji) answer(m *Machine, a asking) {
	set := m.chat.Files()
	page := EmojiList{MayAdd: set.MayAddEmoji(a.uid)}
	if q.Only == "" {
		page.List, page.More = set.EmojiAfter(a.uid, q.After, q.limit())
	}
	for name := range strings.SplitSeq(q.Only, ",") {
		if e, ok := set.FindEmoji(a.uid, name); ok && len(page.List) < q.limit() {
			page.List = append(page.List, e)
		}
	}
	m.respondWithList(a, Reply{Emoji: &page})
}
