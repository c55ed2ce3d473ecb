package replica

import (
	"time"

	"parley/core/chat"
)

// ListUserGroups asks for a page of the user groups that the account sees and whose names come after After, in order.
// If Only is set, it asks for the group of that name, and gets an empty list if there is none. Push.UserGroupsChanged
// says when to ask again.
type ListUserGroups struct {
	After string
	Only  string
}

// UserGroupList answers a ListUserGroups.
type UserGroupList struct {
	List []chat.UserGroup
	More bool
}

// A page ends when it has so many groups, or when its groups have so many people.
const (
	pageUserGroups      = 200
	pageUserGroupPeople = 4000
	perUserGroup        = 2 * perName // bytes, beside the description and the people
)

func (ListUserGroups) level() uint8 { return chat.Everyday }

func (ListUserGroups) price(*Machine) (messages, bytes int) {
	people := pageUserGroupPeople + chat.MaxUserGroupMembers + chat.MaxUserGroupManagers
	return 0, people*perName + pageUserGroups*(perUserGroup+chat.MaxUserGroupDescription)
}

func (q ListUserGroups) answer(m *Machine, a asking) {
	page := q.page(m.chat, a.uid)
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(page.size())*costOfReading+m.costOfSeeing(a.uid))
	m.answerNow(a, Reply{UserGroups: &page})
}

func (q ListUserGroups) page(s *chat.State, viewer chat.UID) (page UserGroupList) {
	if q.Only != "" {
		if g, found := s.FindUserGroup(viewer, 0, q.Only); found {
			page.List = append(page.List, g)
		}
		return page
	}
	people := 0
	for g := range s.UserGroupsAfter(viewer, q.After) {
		if len(page.List) == pageUserGroups || people >= pageUserGroupPeople {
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
		n += perUserGroup + len(g.Description) + perName*(len(g.Members)+len(g.Managers))
	}
	return n
}

// pushUserGroups tells the live feeds that know user groups, if the entry just applied has changed one.
func pushUserGroups(m *Machine, out *Output) {
	if !m.outcome.UserGroupsChanged {
		return
	}
	for i := range m.feeds.subs {
		if s := &m.feeds.subs[i]; s.live && s.level >= chat.Everyday {
			out.Pushes = append(out.Pushes,
				Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), UserGroupsChanged: true})
		}
	}
}
