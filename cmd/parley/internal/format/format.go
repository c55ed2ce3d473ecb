// Package format formats names, times and counts for display.
package format

import (
	"fmt"
	"strings"
	"time"
)

// ValidName is the grammar of account names. The servers check again.
func ValidName(name string) bool {
	if name == "" || len(name) > 32 {
		return false
	}
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	return strings.IndexByte(letters, name[0]) >= 0 && strings.Trim(name, letters+"._-") == ""
}

// SameName reports whether two spellings are one name: ASCII case does not count, and nor does the form
// of a room's name.
func SameName(a, b string) bool {
	a = NormalRoom(a)
	b = NormalRoom(b)
	return strings.EqualFold(a, b) && len(a) == len(b)
}

// Room adds the # that may be left out where only a room can be meant.
func Room(name string) string { return "#" + strings.TrimPrefix(name, "#") }

// Address is a conversation as prompts and JSON name it: @alice, #ops, or ada,bob,cy for a group.
func Address(name string) string {
	if HasMembers(name) {
		return name
	}
	return "@" + name
}

// Node is what people call a server: n1.
func Node(id uint64) string { return fmt.Sprintf("n%d", id) }

// Role is the word for a role in a room.
func Role(owner bool) string {
	if owner {
		return "owner"
	}
	return "member"
}

// Clock is a time of day, with the day if that is not today.
func Clock(ms int64) string {
	now := Now()
	t := time.UnixMilli(ms).In(now.Location())
	if t.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return t.Format("15:04")
	}
	return t.Format("2006-01-02 15:04")
}

// TimeOfDay writes minutes after midnight as 07:30.
func TimeOfDay(minutes int) string { return fmt.Sprintf("%02d:%02d", minutes/60, minutes%60) }

// Day is the date of a time in Unix milliseconds.
func Day(ms int64) string { return time.UnixMilli(ms).In(Now().Location()).Format(time.DateOnly) }

// Count is "1 member" or "2 members".
func Count[N int | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// Size is a number of bytes for people: 12 B, 1.5 KiB, 100 MiB.
func Size(bytes int64) string {
	n := float64(bytes)
	unit := "B"
	for _, next := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if n >= 1024 {
			n = n / 1024
			unit = next
		}
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", n), ".0") + " " + unit
}
