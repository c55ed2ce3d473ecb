package format

import (
	"slices"
	"strings"

	"parley/core/chat"
)

// A group is named after its people: ada,bob,cy. Who types the name may choose the order, and leave out their own.

// Bare is a conversation as it was typed, without the @ before each name.
func Bare(typed string) string { return strings.ReplaceAll(strings.TrimPrefix(typed, "@"), ",@", ",") }

// ValidGroup is the grammar of the names of groups. The servers count the people.
func ValidGroup(name string) bool {
	return chat.IsGroup(name) && !slices.ContainsFunc(strings.Split(name, ","), func(name string) bool {
		return !ValidName(name)
	})
}

// ValidConversation reports whether name can be that of an account, a room or a group.
func ValidConversation(name string) bool {
	return ValidName(name) || ValidRoom(name) || ValidGroup(name)
}

// HasMembers reports whether name is that of a room or a group.
func HasMembers(name string) bool { return chat.IsRoom(name) || chat.IsGroup(name) }

// WholeGroup is a group's name as the servers have it, but for its case: sorted, and with me. Other names
// stay as they are.
func WholeGroup(name, me string) string {
	if !ValidGroup(name) {
		return name
	}
	names := append([]string{me}, strings.Split(name, ",")...)
	slices.SortStableFunc(names, func(a, b string) int {
		return strings.Compare(strings.ToLower(a), strings.ToLower(b))
	})
	if names = slices.CompactFunc(names, SameName); len(names) < chat.MinGroup {
		return name // it is refused as it was typed
	}
	return strings.Join(names, ",")
}

// WithoutMe is a group's name without me. Other names stay as they are.
func WithoutMe(name, me string) string {
	people, _, _ := strings.Cut(name, ":") // an archived group has its id behind
	names := strings.Split(people, ",")
	if len(names) < chat.MinGroup {
		return name
	}
	return strings.Join(slices.DeleteFunc(names, func(n string) bool { return SameName(n, me) }),
		",") + name[len(people):]
}

// IsClosedGroup reports whether name is the address of a group that is archived: ada,bob,cy:57.
func IsClosedGroup(name string) bool { return chat.IsGroup(name) && chat.ParseWhere(name).ID != 0 }
