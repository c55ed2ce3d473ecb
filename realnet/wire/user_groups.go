package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// maxMemberListBytes limits the list of names in a ChangeUserGroup, in bytes. A full group with the longest possible
// names needs about half of it.
const maxMemberListBytes = 64 << 10

// userGroupCodecs encode, decode and validate the commands and queries for user groups.
var userGroupCodecs = []*callCodec{
	newCallCodec(
		func(c chat.ChangeUserGroup) *Call_ChangeUserGroup {
			return &Call_ChangeUserGroup{&ChangeUserGroup{
				Op: UserGroupOp(c.Op), Name: c.Name, Id: uint64(c.ID),
				NewName: c.NewName, Description: c.Description, People: c.People, MembersManage: c.MembersManage,
			}}
		},
		func(w *Call) (chat.ChangeUserGroup, error) {
			m := w.GetChangeUserGroup()
			return chat.ChangeUserGroup{
				Op: chat.UserGroupOp(enumByte(m.GetOp())), Name: m.GetName(), ID: chat.UserGroupID(m.GetId()),
				NewName: m.GetNewName(), Description: m.GetDescription(), People: m.GetPeople(),
				MembersManage: m.GetMembersManage(),
			}, nil
		},
		func(c chat.ChangeUserGroup) error {
			if !c.Op.IsValid() {
				return unknown("change of a user group: operation %d is not known", c.Op)
			}
			return errors.Join(text("name", c.Name), text("new name", c.NewName),
				longText("description", c.Description),
				textUpTo("people", c.People, maxMemberListBytes))
		},
	),
	newCallCodec(
		func(q replica.ListUserGroups) *Call_ListUserGroups {
			return &Call_ListUserGroups{&ListUserGroups{After: q.After, Only: q.Only}}
		},
		func(w *Call) (replica.ListUserGroups, error) {
			return replica.ListUserGroups{After: w.GetListUserGroups().GetAfter(),
				Only: w.GetListUserGroups().GetOnly()}, nil
		},
		func(q replica.ListUserGroups) error { return errors.Join(text("after", q.After), text("name", q.Only)) },
	),
}

func encodeUserGroups(l *replica.UserGroupList) *UserGroupList {
	if l == nil {
		return nil
	}
	w := &UserGroupList{More: l.More}
	for _, g := range l.List {
		w.List = append(w.List, &UserGroup{
			Id: uint64(g.ID), Name: g.Name, Description: g.Description,
			Members: encodeUserGroupMembers(g.Members), Managers: encodeUserGroupMembers(g.Managers),
			MembersManage: g.MembersManage, MayChange: g.MayChange, Changed: g.Changed, Created: g.Created,
			Updated: g.Updated,
		})
	}
	return w
}

func encodeUserGroupMembers(people []chat.UserGroupMember) (list []*UserGroupMember) {
	for _, p := range people {
		list = append(list, &UserGroupMember{Uid: uint64(p.UID), Name: p.Name, Suspended: p.Suspended})
	}
	return list
}

func decodeUserGroups(w *UserGroupList) (*replica.UserGroupList, error) {
	list, err := decodeEach("user groups", w.GetList(), decodeUserGroup)
	return &replica.UserGroupList{List: list, More: w.GetMore()}, err
}

func decodeUserGroup(w *UserGroup) (chat.UserGroup, error) {
	members, badMembers := decodeEach("members", w.GetMembers(), decodeUserGroupMember)
	managers, badManagers := decodeEach("managers", w.GetManagers(), decodeUserGroupMember)
	return chat.UserGroup{
		ID: chat.UserGroupID(w.GetId()), Name: w.GetName(), Description: w.GetDescription(),
		Members: members, Managers: managers,
		MembersManage: w.GetMembersManage(), MayChange: w.GetMayChange(),
		Changed: w.GetChanged(), Created: w.GetCreated(), Updated: w.GetUpdated(),
	}, errors.Join(badMembers, badManagers, text("name", w.GetName()), text("description", w.GetDescription()))
}

func decodeUserGroupMember(w *UserGroupMember) (chat.UserGroupMember, error) {
	return chat.UserGroupMember{UID: chat.UID(w.GetUid()), Name: w.GetName(), Suspended: w.GetSuspended()},
		text("name", w.GetName())
}
