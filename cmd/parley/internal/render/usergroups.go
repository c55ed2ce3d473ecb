package render

import (
	"fmt"
	"strings"

	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
)

// mostNames is how many names a line lists.
const mostNames = 8

// SomeNames is "ada, bob and 3 more". names may be only the first of so many.
func SomeNames(names []string, all int) string {
	names = names[:min(len(names), mostNames)]
	text := safe.Text(strings.Join(names, ", "))
	if all > len(names) {
		text += fmt.Sprintf(" and %d more", all-len(names))
	}
	return text
}

// UserGroupNames gives the names of members or managers. It is never nil, so JSON has a list.
func UserGroupNames(people []chat.UserGroupMember) []string {
	names := make([]string, len(people))
	for i, p := range people {
		names[i] = p.Name
	}
	return names
}

// UnreachedFields name the members of user groups whom a mention has not reached.
type UnreachedFields struct {
	Unreached      []string `json:"unreached,omitempty"` // the first of them
	UnreachedCount uint64   `json:"unreached_count,omitempty"`
}

// UnreachedOf takes them from the result of a message or an edit.
func UnreachedOf(r chat.Result) UnreachedFields {
	return UnreachedFields{commaList(r.Unreached), r.UnreachedCount}
}

// Unreached is the same for people. It names the conversation, because the answer may come long after the
// message was written.
func Unreached(conversation string, r chat.Result) string {
	place := safe.Text(conversation)
	if !chat.IsRoom(conversation) {
		place = "the conversation with " + place
	}
	names := SomeNames(commaList(r.Unreached), int(r.UnreachedCount))
	return fmt.Sprintf("the user group's mention does not reach %s: not in %s, or suspended", names, place)
}

func commaList(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

// userGroupChanges names the changes of a user group by their commands.
var userGroupChanges = map[chat.UserGroupOp]string{
	chat.CreateUserGroup: "create", chat.RenameUserGroup: "rename", chat.DescribeUserGroup: "describe",
	chat.DeleteUserGroup:      "delete",
	chat.SetUserGroupManagers: "managers", chat.AddToUserGroup: "add", chat.RemoveFromUserGroup: "remove",
	chat.SetUserGroupMembers: "set",
}

func aboutUserGroup(c chat.ChangeUserGroup) (string, problem.Details) {
	d := problem.Details{Name: c.Name, UserGroup: c.Name}
	if c.Op == chat.RenameUserGroup {
		d.Name = c.NewName
	}
	return "usergroup " + userGroupChanges[c.Op] + " " + c.Name, d
}
