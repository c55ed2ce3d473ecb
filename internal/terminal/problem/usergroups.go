package problem

import (
	"cmp"
	"strconv"
	"strings"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/shell"
)

// userGroupSentences overrides sentences for commands that change a user group. {group} is the group's name.
var userGroupSentences = map[string]errorTemplate{
	"E_NO_SUCH_USER_GROUP": {exit.NoSuch, "no such user group @{group}", sentences["E_NO_SUCH_USER_GROUP"].hint},
	"E_NAME_TAKEN":         {exit.NameTaken, "the name {name} is already used by an account or a user group", "choose another one"},
	"E_NO_SUCH_USER":       {exit.NoSuch, "no such user {label}: nothing was changed", "run parley list to see all users"},
	"E_NOT_ALLOWED": {exit.Refused, "you don't have permission to change the members of @{group}",
		"run parley usergroup show {group} to see who can"},
}

// aboutUserGroup adapts s to an error from a command that changes a user group.
func (s errorTemplate) aboutUserGroup(code string, d Details) errorTemplate {
	s = cmp.Or(userGroupSentences[code], s)
	switch {
	case code == "E_NOT_ALLOWED" && d.Label != "":
		s.text = strconv.Quote(d.Label) + " is a guest, and guests cannot manage user groups"
		s.hint = "choose a member of the team or a bot"
	case code == "E_BAD_NAME":
		s.text = "{name} is not a valid user group name"
		s.hint = sentences[code].hint + "; here, channel, everyone, parley and system are reserved"
	}
	s.text = strings.ReplaceAll(s.text, "{group}", d.UserGroup)
	s.hint = strings.ReplaceAll(s.hint, "{group}", shell.Word(d.UserGroup))
	return s
}
