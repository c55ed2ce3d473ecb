package linearizability

import (
	"fmt"
	"slices"
)

// The specification of user groups. It knows only their names, which no account can have meanwhile.

// More kinds of OpAdmin. All but the first name their group by its id, Room, or else by To. Their answers
// have the id in Room.
const (
	AdminCreateUserGroup = "create-user-group" // Name
	AdminRenameUserGroup = "rename-user-group" // Name, the new one
	AdminDeleteUserGroup = "delete-user-group"
	AdminChangeUserGroup = "change-user-group" // its description, members or managers
)

const (
	codeNoSuchUserGroup = "E_NO_SUCH_USER_GROUP"

	userGroupBytes = 65 << 10 // the most that its names and its description count against the daily limit
)

func (o *operation) namesUserGroup() bool {
	return o.isKind(AdminCreateUserGroup, AdminRenameUserGroup)
}

func (o *operation) concernsUserGroup() bool {
	return o.namesUserGroup() || o.isKind(AdminDeleteUserGroup, AdminChangeUserGroup)
}

// A userGroup is one of state.userGroups.
type userGroup struct {
	made uint64 // id of the call
	id   uint64 // 0 while no answer has shown it
	name string // folded
	key  int32  // of that name
}

// setUserGroups replaces the list, which nobody may change afterwards.
func (s *state) setUserGroups(list []userGroup) {
	s.note(change{cell: userGroupCell, userGroups: s.userGroups})
	for _, g := range slices.Concat(s.userGroups, list) {
		s.hash = s.hash.xor(cellKey(userGroupCell, g.key).with(g.made).with(g.id))
	}
	s.userGroups = list
}

// isTaken says that an account or a user group has the name with that key.
func (s *state) isTaken(key int32) bool {
	return s.names[key] != nobody || slices.ContainsFunc(s.userGroups, func(g userGroup) bool { return g.key == key })
}

// findUserGroup gives the place of the group that a step names, or -1. By id it may be one whose id no
// answer has shown.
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

// changeUserGroup executes a command that concernsUserGroup. A history does not say which people it names.
func (sp *spec) changeUserGroup(s *state, st *step) outcome {
	list := slices.Clone(s.userGroups)
	at := len(list)
	if st.isKind(AdminCreateUserGroup) {
		list = append(list, userGroup{made: st.ID, id: st.at, key: nobody})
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

// userGroupDeed is adminDeed for a command that concernsUserGroup.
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
