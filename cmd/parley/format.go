package main

import (
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
)

// goodName is the grammar of account names. The servers check again.
func goodName(name string) bool {
	if name == "" || len(name) > 32 {
		return false
	}
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	return strings.IndexByte(letters, name[0]) >= 0 && strings.Trim(name, letters+"._-") == ""
}

// sameName reports whether two spellings are one name: ASCII case does not count.
func sameName(a, b string) bool { return strings.EqualFold(a, b) && len(a) == len(b) }

// roomName adds the # that may be left out where only a room can be meant.
func roomName(name string) string { return "#" + strings.TrimPrefix(name, "#") }

// address is a conversation as prompts and JSON name it: @alice or #ops.
func address(name string) string {
	if chat.IsRoom(name) {
		return name
	}
	return "@" + name
}

func nodeName(id uint64) string { return fmt.Sprintf("n%d", id) }

func roleName(owner bool) string {
	if owner {
		return "owner"
	}
	return "member"
}

// clock is a time of day, with the day if that is not today.
func clock(ms int64) string {
	t, now := time.UnixMilli(ms), time.Now()
	if t.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return t.Format("15:04")
	}
	return t.Format("2006-01-02 15:04")
}

func day(ms int64) string { return time.UnixMilli(ms).Format(time.DateOnly) }

// counted is "1 member" or "2 members".
func counted[N int | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
