package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models user groups, as specified in docs/internals/rules/user-groups.md.

// UserGroup is an existing or deleted user group.
type UserGroup struct {
	ID chat.UserGroupID

	logRange
	created int64
	state   versioned[*groupState]
}

// groupState is one version of a user group.
type groupState struct {
	name, description string
	members, managers []*Account // sorted by UID
	membersManage     bool
	updated           int64
}

// Name returns the group's current name, or its last name if it is deleted.
func (g *UserGroup) Name() string { return g.state.now().name }

// UserGroups returns the user groups that exist at a log position, sorted by name.
func (m *Model) UserGroups(pos uint64) []*UserGroup {
	list := filter(m.userGroups, func(g *UserGroup) bool { return g.has(pos) })
	slices.SortFunc(list, func(x, y *UserGroup) int {
		return strings.Compare(lowerASCII(x.state.at(pos).name), lowerASCII(y.state.at(pos).name))
	})
	return list
}

func (m *Model) userGroup(name string) *UserGroup {
	return firstMatch(m.userGroups,
		func(g *UserGroup) bool { return g.has(Now) && lowerASCII(g.Name()) == lowerASCII(name) })
}

// isTaken reports whether an account or user group already has a name.
func (m *Model) isTaken(name string) bool {
	m.markIf(m.userGroup(name) != nil, coverage.GroupNameReserved)
	return m.AccountNamed(name, Now) != nil || m.userGroup(name) != nil
}

// MayChange reports whether an account may change the group's members at a log position.
func (g *UserGroup) MayChange(a *Account, pos uint64) bool {
	s := g.state.at(pos)
	isChosen := slices.Contains(s.managers, a) || (s.membersManage && slices.Contains(s.members, a))
	return a.admin.at(pos) || (isChosen && !a.guest.at(pos))
}

// changeUserGroup applies a ChangeUserGroup. by is nil for an operator.
func (m *Model) changeUserGroup(by *Account, c chat.ChangeUserGroup) chat.Result {
	g := m.userGroup(c.Name)
	if c.ID != 0 {
		g = firstMatch(m.userGroups, func(g *UserGroup) bool { return g.ID == c.ID && g.has(Now) })
	}
	if c.Op == chat.CreateUserGroup {
		g = &UserGroup{ID: chat.UserGroupID(m.stamp.Index), logRange: logRange{since: m.stamp.Index},
			created: m.stamp.Date}
		g.state.set(0, &groupState{})
	}
	ofMembers := c.Op == chat.AddToUserGroup || c.Op == chat.RemoveFromUserGroup || c.Op == chat.SetUserGroupMembers
	switch {
	case by != nil && !ofMembers && !by.Admin():
		return errorResult(chat.NotAdmin)
	case by != nil && by.Guest():
		return errorResult(chat.NotAllowed)
	case g == nil:
		return errorResult(chat.NoSuchUserGroup)
	case by != nil && !g.MayChange(by, Now):
		return errorResult(chat.NotAllowed)
	}
	next, r := m.changedGroup(g, c)
	switch {
	case r.Code != chat.OK:
		return r
	case c.Op == chat.CreateUserGroup && len(m.UserGroups(Now)) >= m.sizes.UserGroups:
		return chat.Result{Code: chat.TooManyUserGroups, Label: fmt.Sprint("user-groups=", m.sizes.UserGroups)}
	case c.Op == chat.CreateUserGroup:
		m.userGroups = append(m.userGroups, g)
	}
	old := g.state.now()
	if c.Op == chat.DeleteUserGroup || c.Op == chat.RenameUserGroup {
		m.updateGroupMentions(g, valueIf(c.Op == chat.RenameUserGroup, next.name))
	}
	if c.Op == chat.DeleteUserGroup {
		g.until = m.stamp.Index
		m.expected.changesUserGroup = true
	} else {
		m.saveGroup(g, next)
	}
	m.markIf(m.expected.changesUserGroup && by != nil && !by.Admin(), coverage.GroupManaged)
	m.expected.auditPrefix = valueIf(m.expected.changesUserGroup, actionOnGroup(c.Op, old.name, next.name))
	return chat.Result{Seq: uint64(g.ID), Label: next.name}
}

func actionOnGroup(op chat.UserGroupOp, old, name string) string {
	switch op {
	case chat.CreateUserGroup:
		return "made the user group " + name
	case chat.RenameUserGroup:
		return "renamed the user group " + old + " to " + name
	case chat.DescribeUserGroup:
		return "changed the description of the user group " + name
	case chat.DeleteUserGroup:
		return "deleted the user group " + name
	case chat.SetUserGroupManagers:
		return "set the managers of the user group " + name
	}
	return "changed the user group " + name + ": added "
}

// changedGroup returns a group's state after a command, and the first validation error.
func (m *Model) changedGroup(g *UserGroup, c chat.ChangeUserGroup) (groupState, chat.Result) {
	s := *g.state.now()
	people, unknown := m.accountsNamed(c.People)
	switch c.Op {
	case chat.CreateUserGroup:
		s = groupState{name: c.Name, description: c.Description, members: people}
	case chat.RenameUserGroup:
		s.name = c.NewName
	case chat.DescribeUserGroup:
		s.description = c.Description
	case chat.SetUserGroupManagers:
		s.managers = people
		s.membersManage = c.MembersManage
	case chat.AddToUserGroup:
		s.members = filter(m.accounts, func(a *Account) bool {
			return slices.Contains(s.members, a) || slices.Contains(people, a)
		})
	case chat.RemoveFromUserGroup:
		s.members = filter(s.members, func(a *Account) bool { return !slices.Contains(people, a) })
	case chat.SetUserGroupMembers:
		s.members = people
	}
	takesPeople := c.Op != chat.RenameUserGroup && c.Op != chat.DescribeUserGroup && c.Op != chat.DeleteUserGroup
	isTaken := m.AccountNamed(s.name, Now) != nil || cmp.Or(m.userGroup(s.name), g) != g
	var guest chat.Result
	if a := firstMatch(people, (*Account).Guest); a != nil && c.Op == chat.SetUserGroupManagers {
		guest = chat.Result{Code: chat.NotAllowed, Label: a.Name}
	}
	full := chat.Result{Code: chat.UserGroupFull, Label: fmt.Sprint("user-group-members=", m.sizes.UserGroupMembers)}
	tooManyManagers := chat.Result{Code: chat.UserGroupFull,
		Label: fmt.Sprint("user-group-managers=", m.sizes.UserGroupManagers)}
	return s, cmp.Or(errorResult(valueIf(!isValidName(s.name) ||
		isBroadcast(lowerASCII(strings.TrimRight(s.name, punctuation))),
		chat.BadName)),
		errorResult(valueIf(isTaken, chat.NameTaken)), validateTextLine("description", s.description, 140),
		valueIf(takesPeople, unknown), guest,
		valueIf(len(s.members) > m.sizes.UserGroupMembers, full),
		valueIf(len(s.managers) > m.sizes.UserGroupManagers, tooManyManagers))
}

func isBroadcast(name string) bool { return name == "here" || name == "channel" || name == "everyone" }

// accountsNamed resolves comma-separated user names to accounts, sorted by UID. It also returns an error if a name is
// unknown.
func (m *Model) accountsNamed(list string) (people []*Account, unknown chat.Result) {
	names := valueIf(list != "", strings.Split(list, ","))
	if i := slices.IndexFunc(names, func(name string) bool { return m.AccountNamed(name, Now) == nil }); i >= 0 {
		unknown = chat.Result{Code: chat.NoSuchUser, Label: names[i]}
	}
	return filter(m.accounts, func(a *Account) bool {
		return a.Exists() && slices.ContainsFunc(names, func(name string) bool { return lowerASCII(name) == a.lowerName })
	}), unknown
}

// saveGroup stores a group's next state if it differs from the current one.
func (m *Model) saveGroup(g *UserGroup, next groupState) {
	s := g.state.now()
	samePeople := slices.Equal(s.members, next.members) && slices.Equal(s.managers, next.managers) &&
		s.membersManage == next.membersManage
	if !samePeople || s.name != next.name || s.description != next.description {
		next.updated = m.stamp.Date
		g.state.set(m.stamp.Index, &next)
		m.expected.changesUserGroup = true
	}
}

// leaveUserGroups removes a deleted or offboarded account from all user groups.
func (m *Model) leaveUserGroups(a *Account) {
	stays := func(other *Account) bool { return other != a }
	for _, g := range m.UserGroups(Now) {
		next := *g.state.now()
		next.members = filter(next.members, stays)
		next.managers = filter(next.managers, stays)
		m.saveGroup(g, next)
	}
	m.markIf(m.expected.changesUserGroup, coverage.GroupLeft)
}

// shownGroup returns a group as an account sees it at a position, or nil.
func (m *Model) shownGroup(a *Account, g *UserGroup, pos uint64) *chat.UserGroup {
	s := g.state.at(pos)
	people := func(list []*Account) (seen []chat.UserGroupMember) {
		for _, name := range m.sortedNames(func(o *Account) bool { return slices.Contains(list, o) && m.canSee(a, o, pos) }) {
			o := m.AccountNamed(name, pos)
			seen = append(seen, chat.UserGroupMember{UID: o.UID, Name: o.Name, Suspended: o.suspended.at(pos)})
		}
		return seen
	}
	shown := &chat.UserGroup{ID: g.ID, Name: s.name, Description: s.description, Members: people(s.members),
		Managers:      people(s.managers),
		MembersManage: s.membersManage, MayChange: g.MayChange(a, pos), Created: g.created}
	if a.guest.at(pos) {
		m.markIf(len(shown.Members) < len(s.members), coverage.GroupMemberHidden)
		return valueIf(len(shown.Members) > 0, shown)
	}
	shown.Changed = g.state[slices.IndexFunc(g.state, func(v version[*groupState]) bool { return v.value == s })].since
	shown.Updated = s.updated
	return shown
}

func (m *Model) listUserGroups(a *Account, q replica.ListUserGroups, pos uint64) *replica.UserGroupList {
	list := &replica.UserGroupList{}
	people := 0
	for _, g := range m.UserGroups(pos) {
		key := lowerASCII(g.state.at(pos).name)
		isAsked := key == lowerASCII(q.Only) || (q.Only == "" && key > lowerASCII(q.After))
		if shown := m.shownGroup(a, g, pos); shown != nil && isAsked {
			if len(list.List) == m.sizes.ListedUserGroups || people >= m.sizes.ListedGroupMembers {
				list.More = true
				break
			}
			list.List = append(list.List, *shown)
			people += len(shown.Members) + len(shown.Managers)
		}
	}
	return list
}

// userGroupsOf returns the names of the user groups that a belongs to or manages, as by sees them.
func (m *Model) userGroupsOf(a, by *Account, pos uint64) (names []string) {
	for _, g := range m.UserGroups(pos) {
		s := g.state.at(pos)
		if slices.Contains(slices.Concat(s.members, s.managers), a) && m.shownGroup(by, g, pos) != nil {
			names = append(names, s.name)
		}
	}
	return names
}

func userGroupsDifference(got, want *replica.UserGroupList) *difference {
	same := func(a, b chat.UserGroup) bool { return fmt.Sprint(a) == fmt.Sprint(b) }
	return cmp.Or(listsDifferBy(same, got.List, want.List, formatFields),
		valueDifference(got.More, want.More, describeMore))
}

// wantsGroupPush reports whether a feed must be notified that the entry at pos changed a user group.
func (m *Model) wantsGroupPush(f *observedFeed, pos uint64) bool {
	return f.Live && f.Level >= levelUserGroups && cmp.Or(m.entry(pos), &appliedEntry{}).changesUserGroup
}

// checkGroupPushes checks that a feed is notified of all user group changes in the current step.
func (s *Server) checkGroupPushes(f *observedFeed) {
	for pos := max(s.appliedBefore, f.grantedAt) + 1; pos <= s.applied; pos++ {
		tells := func(p *replica.Push) bool { return p.UserGroupsChanged && uint64(p.Pos.Index) == pos }
		if s.model.wantsGroupPush(f, pos) && !s.hasPush(f, tells) {
			s.reportFeedViolation(f, "did not notify a device that a user group changed", pos, "nothing", "a push")
		}
	}
}
