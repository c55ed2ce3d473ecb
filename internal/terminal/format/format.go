// Package format formats names, times and counts for display.
package format

import (
	"fmt"
	"strings"
	"time"
)

// ValidName reports whether name is a syntactically valid account name. The servers validate it again.
func ValidName(name string) bool {
	if name == "" || len(name) > 32 {
		return false
	}
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	return strings.IndexByte(letters, name[0]) >= 0 && strings.Trim(name, letters+"._-") == ""
}

// SameName reports whether a and b are the same name, ignoring ASCII case and normalising room names.
func SameName(a, b string) bool {
	a = NormalRoom(a)
	b = NormalRoom(b)
	return strings.EqualFold(a, b) && len(a) == len(b)
}

// Room adds the leading #, which users may omit where only a room is expected.
func Room(name string) string { return "#" + strings.TrimPrefix(name, "#") }

// Address formats a conversation as it appears in prompts and JSON: @alice, #ops, or ada,bob,cy for a group.
func Address(name string) string {
	if HasMembers(name) {
		return name
	}
	return "@" + name
}

// Node formats a server ID for display, such as n1.
func Node(id uint64) string { return fmt.Sprintf("n%d", id) }

// Role returns the name of a room role.
func Role(owner bool) string {
	if owner {
		return "owner"
	}
	return "member"
}

// Clock formats a time in Unix milliseconds as a time of day, preceded by the date unless it is today.
func Clock(ms int64) string {
	now := Now()
	t := time.UnixMilli(ms).In(now.Location())
	if t.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return t.Format("15:04")
	}
	return t.Format("2006-01-02 15:04")
}

// TimeOfDay formats minutes after midnight, such as 07:30.
func TimeOfDay(minutes int) string { return fmt.Sprintf("%02d:%02d", minutes/60, minutes%60) }

// Day formats the date of a time in Unix milliseconds.
func Day(ms int64) string { return time.UnixMilli(ms).In(Now().Location()).Format(time.DateOnly) }

// Count formats a number with a singular or plural noun, such as "1 member" or "2 members".
func Count[N int | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// Size formats a byte count for display, such as 12 B, 1.5 KiB or 100 MiB.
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
