package render

import (
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// maxNames is the maximum number of names listed on one line.
const maxNames = 8

// SomeNames formats a list such as "ada, bob and 3 more". all is the total count, and names may be only a prefix.
func SomeNames(names []string, all int) string {
	names = names[:min(len(names), maxNames)]
	text := safe.Text(strings.Join(names, ", "))
	if all > len(names) {
		text += fmt.Sprintf(" and %d more", all-len(names))
	}
	return text
}

// UserGroupNames returns the names of a group's members or managers. The result is never nil, so it encodes as a JSON
// array.
func UserGroupNames(people []chat.UserGroupMember) []string {
	names := make([]string, len(people))
	for i, p := range people {
		names[i] = p.Name
	}
	return names
}

// UnreachedFields holds the JSON fields that list the user group members whom a mention did not notify.
type UnreachedFields struct {
	Unreached      []string `json:"unreached,omitempty"` // may be truncated
	UnreachedCount uint64   `json:"unreached_count,omitempty"`
}

// UnreachedOf extracts, from the result of a message or edit, the members of mentioned user groups who were not
// notified.
func UnreachedOf(r chat.Result) UnreachedFields {
	return UnreachedFields{commaList(r.Unreached), r.UnreachedCount}
}

// NotNotifiedNote returns a note that lists the members of a mentioned user group who were not notified. It names the
// conversation, because the response may arrive long after the message was written.
func NotNotifiedNote(conversation string, r chat.Result) string {
	place := safe.Text(conversation)
	if !chat.IsRoom(conversation) {
		place = "the conversation with " + place
	}
	names := SomeNames(commaList(r.Unreached), int(r.UnreachedCount))
	return fmt.Sprintf("the user group mention did not notify %s (not in %s, or suspended)", names, place)
}

func commaList(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

// userGroupChanges maps user group operations to their subcommands of parley usergroup.
var userGroupChanges = map[chat.UserGroupOp]string{
	chat.CreateUserGroup: "create", chat.RenameUserGroup: "rename", chat.DescribeUserGroup: "describe",
	chat.DeleteUserGroup:      "delete",
	chat.SetUserGroupManagers: "managers", chat.AddToUserGroup: "add", chat.RemoveFromUserGroup: "remove",
	chat.SetUserGroupMembers: "set",
}

func describeUserGroupCommand(c chat.ChangeUserGroup) (string, problem.Details) {
	d := problem.Details{Name: c.Name, UserGroup: c.Name}
	if c.Op == chat.RenameUserGroup {
		d.Name = c.NewName
	}
	return "usergroup " + userGroupChanges[c.Op] + " " + c.Name, d
}
