package linearizability

import (
	"fmt"
	"slices"
)

// This file models user groups. The model tracks only their names, which no account can use while the group has them.

// Kinds of OpAdmin for user groups. All except the first identify the group by its ID in Room, or else by its name in
// To. The response has the group's ID in Room.
const (
	AdminCreateUserGroup = "create-user-group" // creates the group Name
	AdminRenameUserGroup = "rename-user-group" // renames the group to Name
	AdminDeleteUserGroup = "delete-user-group"
	AdminChangeUserGroup = "change-user-group" // changes the description, members or managers
)

const (
	codeNoSuchUserGroup = "E_NO_SUCH_USER_GROUP"

	userGroupBytes = 65 << 10 // upper bound on what a command's names and description count towards the daily limit
)

func (o *operation) namesUserGroup() bool {
	return o.isKind(AdminCreateUserGroup, AdminRenameUserGroup)
}

func (o *operation) concernsUserGroup() bool {
	return o.namesUserGroup() || o.isKind(AdminDeleteUserGroup, AdminChangeUserGroup)
}

// userGroup is the model's state for one user group.
type userGroup struct {
	createdBy uint64 // ID of the call that created the group
	id        uint64 // 0 until a response reveals it
	name      string // case-folded
	key       int32  // the checker's numeric key for name
}

// setUserGroups replaces the list of user groups. The caller must not modify list afterwards.
func (s *state) setUserGroups(list []userGroup) {
	s.note(change{cell: userGroupCell, userGroups: s.userGroups})
	for _, g := range slices.Concat(s.userGroups, list) {
		s.hash = s.hash.xor(cellKey(userGroupCell, g.key).with(g.createdBy).with(g.id))
	}
	s.userGroups = list
}

// isTaken reports whether an account or a user group has the name with the given key.
func (s *state) isTaken(key int32) bool {
	return s.names[key] != nobody || slices.ContainsFunc(s.userGroups, func(g userGroup) bool { return g.key == key })
}

// findUserGroup returns the index of the group that a step refers to, or -1. A lookup by ID may return a group whose ID
// no response has revealed.
func (sp *spec) findUserGroup(s *state, st *step) int {
	if st.roomID == 0 {
		return slices.IndexFunc(s.userGroups, func(g userGroup) bool { return g.name == fold(st.text()) })
	}
	at := slices.IndexFunc(s.userGroups, func(g userGroup) bool { return g.id == st.roomID })
	if at >= 0 || st.code() == codeNoSuchUserGroup {
		return at
	}
	isUnknown := func(g userGroup) bool { return g.id == 0 }
	at = slices.IndexFunc(s.userGroups, isUnknown)
	if at >= 0 && slices.ContainsFunc(s.userGroups[at+1:], isUnknown) {
		sp.imprecise = true
		sp.guessedID = true
	}
	return at
}

// changeUserGroup applies a command that creates, renames, changes or deletes a user group. Histories don't record
// which users the command names, so E_NO_SUCH_USER is trusted.
func (sp *spec) changeUserGroup(s *state, st *step) outcome {
	list := slices.Clone(s.userGroups)
	at := len(list)
	if st.isKind(AdminCreateUserGroup) {
		list = append(list, userGroup{createdBy: st.ID, id: st.at, key: nobody})
	} else if at = sp.findUserGroup(s, st); at < 0 {
		return outcome{code: codeNoSuchUserGroup}
	}
	g := &list[at]
	switch {
	case st.namesUserGroup() && g.key != st.key && s.isTaken(st.key):
		return outcome{code: codeNameTaken}
	case st.code() == codeNoSuchUser && !st.isKind(AdminRenameUserGroup, AdminDeleteUserGroup):
		return outcome{code: codeNoSuchUser}
	case st.ok() && st.ans.Room != 0 && g.id != 0 && g.id != st.ans.Room:
		return outcome{code: fmt.Sprint("user group ", g.id)}
	case st.ok() && st.ans.Room != 0:
		g.id = st.ans.Room
	case st.roomID != 0 && !st.isKind(AdminCreateUserGroup):
		g.id = st.roomID
	}
	if st.namesUserGroup() {
		g.name = fold(st.userName())
		g.key = st.key
	}
	if st.isKind(AdminDeleteUserGroup) {
		list = slices.Delete(list, at, at+1)
	}
	if !slices.Equal(list, s.userGroups) {
		s.setUserGroups(list)
	}
	return outcome{}
}

// userGroupDeed describes a user group command for failure reports.
func (o *operation) userGroupDeed() string {
	group := "the user group " + quoted(o.text())
	if o.roomID != 0 {
		group = fmt.Sprint("user group ", o.roomID)
	}
	switch o.adminKind() {
	case AdminCreateUserGroup:
		return "creates the user group " + quoted(o.userName())
	case AdminRenameUserGroup:
		return fmt.Sprintf("renames %s to %s", group, quoted(o.userName()))
	case AdminDeleteUserGroup:
		return "deletes " + group
	}
	return "changes " + group
}
