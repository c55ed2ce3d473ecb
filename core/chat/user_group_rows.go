package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// userGroup is the in-memory row of a user group. It is immutable: commands replace it.
type userGroup struct {
	id            UserGroupID
	name, key     string // key is the case-folded name
	description   string
	members       numberSet // UIDs of live accounts
	managers      numberSet // UIDs of live accounts
	membersManage bool
	changedIndex  uint64 // log index of the last change
	created       int64  // created and updated are Unix milliseconds
	updated       int64
}

func compareUserGroup(g *userGroup, key string) int { return strings.Compare(g.key, key) }

func (u *UserGroups) findByKey(key string) *userGroup { return lookup(u.all, key, compareUserGroup) }

// each iterates over all user groups, by key.
func (u *UserGroups) each(yield func(*userGroup) bool) { slices.Values(u.all)(yield) }

// find returns the group with this ID, or with this name if id is 0. It returns nil if there is none.
func (u *UserGroups) find(id UserGroupID, name string) *userGroup {
	if id == 0 {
		return u.findByKey(chars.Fold(name))
	}
	if i := slices.IndexFunc(u.all, func(g *userGroup) bool { return g.id == id }); i >= 0 {
		return u.all[i]
	}
	return nil
}

// put adds a group, or replaces the one with its ID.
func (u *UserGroups) put(at Stamp, g userGroup, out *Outcome) {
	g.changedIndex = at.Index
	g.updated = at.Date
	u.remove(&g, out)
	u.all = insert(u.all, &g, g.key, compareUserGroup)
}

func (u *UserGroups) remove(g *userGroup, out *Outcome) {
	u.all = slices.DeleteFunc(u.all, func(other *userGroup) bool { return other.id == g.id })
	u.s.touchRow(userGroupTable, rowKey{uint64(g.id)})
	out.UserGroupsChanged = true
}

// groupsOf returns the groups in which an account is a member or manager.
func (u *UserGroups) groupsOf(a *account) []*userGroup {
	return slices.DeleteFunc(slices.Clone(u.all), func(g *userGroup) bool {
		return !g.members.has(uint64(a.uid)) && !g.managers.has(uint64(a.uid))
	})
}

// removeAccount removes a departing account from all user groups.
func (u *UserGroups) removeAccount(at Stamp, a *account, out *Outcome) {
	for _, g := range u.groupsOf(a) {
		u.put(at, g.filtered(func(uid UID) bool { return uid != a.uid }), out)
	}
}

// filtered returns a copy of g with only the members and managers for which keeps is true.
func (g userGroup) filtered(keeps func(UID) bool) userGroup {
	for _, set := range []*numberSet{&g.members, &g.managers} {
		left := slices.DeleteFunc(sortedSet(set.list()), func(uid uint64) bool { return !keeps(UID(uid)) })
		*set = encodeNumberSet(left, len(left))
	}
	return g
}

// UserGroup is a user group as one account sees it.
type UserGroup struct {
	ID            UserGroupID
	Name          string
	Description   string
	Members       []UserGroupMember // sorted by name; a guest gets only visible accounts
	Managers      []UserGroupMember // filtered like Members. Managers and administrators may change the members
	MembersManage bool              // members other than guests may also change the members
	MayChange     bool              // the viewer may change the members

	// Changed is the log index of the last change, and Updated is its date. Both are 0 for a guest, because they would
	// reveal changes to hidden members.
	Changed          uint64
	Created, Updated int64
}

// UserGroupMember is a member or a manager of a user group.
type UserGroupMember struct {
	UID       UID
	Name      string
	Suspended bool
}

// After iterates, in name order, over the user groups after the given name that an account may see. A guest
// sees the groups that have a member whom the guest can see. Viewer 0 is an operator and sees all groups. The state
// must not change during the iteration.
func (u *UserGroups) After(viewer UID, after string) func(yield func(UserGroup) bool) {
	return func(yield func(UserGroup) bool) {
		v := newUserGroupViewer(u.s, viewer)
		for _, g := range sortedAfter(u.all, chars.Fold(after), compareUserGroup) {
			if v.seesGroup(g) && !yield(v.show(g)) {
				return
			}
		}
	}
}

// Find returns the user group with this ID, or with this name if id is 0, if the viewer may see it.
func (u *UserGroups) Find(viewer UID, id UserGroupID, name string) (UserGroup, bool) {
	v := newUserGroupViewer(u.s, viewer)
	if g := u.find(id, name); g != nil && v.seesGroup(g) {
		return v.show(g), true
	}
	return UserGroup{}, false
}

// Identify is like UserGroups.Find, but returns only the ID and name, or zero values. It does not list and sort
// the members, so it is cheap enough to call for every mention in a page of messages.
func (u *UserGroups) Identify(viewer UID, id UserGroupID, name string) (UserGroupID, string) {
	if g := u.find(id, name); g != nil && newUserGroupViewer(u.s, viewer).seesGroup(g) {
		return g.id, g.name
	}
	return 0, ""
}

// userGroupViewer filters user groups to what one account may see.
type userGroupViewer struct {
	s       *State
	account *account // nil for an operator
	// visibilityCache caches which accounts a guest may see, by UID, and is nil for other viewers. It is never
	// iterated, so map order cannot affect determinism.
	visibilityCache map[uint64]bool
}

func newUserGroupViewer(s *State, uid UID) userGroupViewer {
	v := userGroupViewer{s: s, account: s.byUID(uid)}
	if v.account != nil && v.account.isGuest() {
		v.visibilityCache = map[uint64]bool{}
	}
	return v
}

func (v userGroupViewer) isGuest() bool { return v.visibilityCache != nil }

func (v userGroupViewer) seesAccount(uid uint64) bool {
	if !v.isGuest() {
		return true
	}
	sees, known := v.visibilityCache[uid]
	if !known {
		sees = v.s.sees(v.account, v.s.byUID(UID(uid)))
		v.visibilityCache[uid] = sees
	}
	return sees
}

func (v userGroupViewer) seesGroup(g *userGroup) bool {
	return !v.isGuest() || slices.ContainsFunc(g.members.list(), v.seesAccount)
}

func (v userGroupViewer) show(g *userGroup) UserGroup {
	shown := UserGroup{
		ID: g.id, Name: g.name, Description: g.description, Members: v.visibleMembers(g.members.list()),
		Managers:      v.visibleMembers(g.managers.list()),
		MembersManage: g.membersManage, MayChange: g.mayBeChangedBy(v.account), Created: g.created,
	}
	if !v.isGuest() {
		shown.Changed = g.changedIndex
		shown.Updated = g.updated
	}
	return shown
}

// visibleMembers returns the accounts among uids that the viewer may see, sorted by name.
func (v userGroupViewer) visibleMembers(uids []uint64) (list []UserGroupMember) {
	var seen []*account
	for _, uid := range uids {
		if v.seesAccount(uid) {
			seen = append(seen, v.s.byUID(UID(uid)))
		}
	}
	slices.SortFunc(seen, func(a, b *account) int { return compareKey(a, b.key) })
	for _, a := range seen {
		list = append(list, UserGroupMember{a.uid, a.name, a.suspended})
	}
	return list
}

func (g *userGroup) columns(c *columnVisitor) {
	c.number("id", &g.id)
	c.text("name", &g.name)
	c.text("description", &g.description)
	c.blob("members", (*string)(&g.members))
	c.blob("managers", (*string)(&g.managers))
	c.flag("members_manage", &g.membersManage)
	c.number("changed", &g.changedIndex)
	c.number("created", &g.created)
	c.number("updated", &g.updated)
}

var userGroupTable = &row.Table{Name: "user_group", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(userGroup))}

var userGroupState = &table{
	Table: userGroupTable, check: checkUserGroups, loadRow: loadUserGroup, salvage: salvagedAt(Level10, loadUserGroup),
	forget: func(s *State, d deletion) { s.userGroups.removeAccount(d.at, d.account, d.out) },
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if g := s.userGroups.find(UserGroupID(key[0]), ""); g != nil {
			return rowOf(userGroupTable, g), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, g := range s.userGroups.all {
			each(rowOf(userGroupTable, g))
		}
	},
	restore: restoresGroups,
}

// loadUserGroup skips members and managers without a live account, so that a salvaged group keeps the others. Load
// still detects them, because the row no longer round-trips.
func loadUserGroup(s *State, values []row.Value) error {
	var g userGroup
	readRow(values, &g)
	g.key = chars.Fold(g.name)
	g = g.filtered(func(uid UID) bool { return s.byUID(uid).isLiving() })
	if int64(g.id) < 1 || s.isNameTaken(g.name) || g.refuseName(s) != OK || g.refuseDescription().Code != OK {
		return fmt.Errorf("user group %d cannot have the name %q, or its description", g.id, g.name)
	}
	s.userGroups.all = insert(s.userGroups.all, &g, g.key, compareUserGroup)
	return nil
}

func checkUserGroups(s *State) error {
	for _, g := range s.userGroups.all {
		if s.names[g.key] != nil {
			return fmt.Errorf("user group %d has the name of an account, %s", g.id, g.name)
		}
		if *g != g.filtered(func(uid UID) bool { return s.byUID(uid).isLiving() }) {
			return fmt.Errorf("user group %d has somebody without a living account", g.id)
		}
	}
	return nil
}
