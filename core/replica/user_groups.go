package replica

import (
	"time"

	"parley/core/chat"
)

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
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(page.size())*costOfReading+m.costOfVisibilityCheck(a.uid))
	m.respondNow(a, Reply{UserGroups: &page})
}

func (q ListUserGroups) page(s *chat.State, viewer chat.UID) (page UserGroupList) {
	if q.Only != "" {
		if g, found := s.FindUserGroup(viewer, 0, q.Only); found {
			page.List = append(page.List, g)
		}
		return page
	}
	sizes := s.Sizes()
	people := 0
	for g := range s.UserGroupsAfter(viewer, q.After) {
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

// pushUserGroups notifies the live feeds that support user groups if the last applied entry changed a group.
func pushUserGroups(m *Machine, out *Output) {
	if !m.outcome.UserGroupsChanged {
		return
	}
	for i := range m.feeds.subs {
		if s := &m.feeds.subs[i]; s.live && s.level >= chat.LevelUserGroups {
			out.Pushes = append(out.Pushes,
				Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), UserGroupsChanged: true})
		}
	}
}
