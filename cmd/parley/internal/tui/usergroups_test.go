package tui

import (
	"fmt"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
)

// Completion says who is in a user group. Enter asks before a group of many in a large room, and not
// before a small one.
func TestUserGroups(t *testing.T) {
	w := newTeam(t)
	w.room(general).Members = 30
	many := chat.UserGroup{Name: "staff"}
	for i := range 21 {
		many.Members = append(many.Members, chat.UserGroupMember{UID: chat.UID(i), Name: fmt.Sprint("m", i)})
	}
	w.start(80, 24).tell(cluster.UserGroups{{Name: "bea", Description: "Pager", Members: many.Members[:2]}, many})
	w.press("@ b")
	w.sees("@bea  Pager; 2 members: m0, m1", 1)
	w.press("tab enter")
	w.m.draft().Set("@staff lunch")
	w.press("enter")
	w.sees("@staff may notify 21 members of #general. Send it?", 1)
	w.hasSent(chat.Send{To: "#general", ToUID: 1, Body: "@bea "})
}
