package format

import (
	"slices"
	"strings"

	"parley/core/chat"
)

// A group DM is named after its members, such as ada,bob,cy. Users may type the names in any order and omit their own.

// Bare removes the @ before each name in a conversation name that the user typed.
func Bare(typed string) string { return strings.ReplaceAll(strings.TrimPrefix(typed, "@"), ",@", ",") }

// ValidGroup reports whether name is a syntactically valid group name. The servers check the number of members.
func ValidGroup(name string) bool {
	return chat.IsGroup(name) && !slices.ContainsFunc(strings.Split(name, ","), func(name string) bool {
		return !ValidName(name)
	})
}

// ValidConversation reports whether name is a valid account, room or group name.
func ValidConversation(name string) bool {
	return ValidName(name) || ValidRoom(name) || ValidGroup(name)
}

// HasMembers reports whether name refers to a room or a group.
func HasMembers(name string) bool { return chat.IsRoom(name) || chat.IsGroup(name) }

// WholeGroup returns a group's name in the servers' form, except for case: sorted and including me. Other names are
// returned unchanged.
func WholeGroup(name, me string) string {
	if !ValidGroup(name) {
		return name
	}
	names := append([]string{me}, strings.Split(name, ",")...)
	slices.SortStableFunc(names, func(a, b string) int {
		return strings.Compare(strings.ToLower(a), strings.ToLower(b))
	})
	if names = slices.CompactFunc(names, SameName); len(names) < chat.MinGroupDMMembers {
		return name // so that the error shows the name as typed
	}
	return strings.Join(names, ",")
}

// WithoutMe removes me from a group's name. Other names are returned unchanged.
func WithoutMe(name, me string) string {
	people, _, _ := strings.Cut(name, ":") // an archived group's name ends in :ID
	names := strings.Split(people, ",")
	if len(names) < chat.MinGroupDMMembers {
		return name
	}
	return strings.Join(slices.DeleteFunc(names, func(n string) bool { return SameName(n, me) }),
		",") + name[len(people):]
}

// IsClosedGroup reports whether name is the address of an archived group, such as ada,bob,cy:57.
func IsClosedGroup(name string) bool { return chat.IsGroup(name) && chat.ParseWhere(name).ID != 0 }
