package cluster

import (
	"testing"

	"parley/core/chat"
	"parley/internal/text/markup"
)

// A text asks if it may notify more than 20 members. A room about which no server has answered counts as large.
func TestMentionQuestion(t *testing.T) {
	var members []chat.UserGroupMember
	for uid := range chat.UID(21) {
		members = append(members, chat.UserGroupMember{UID: uid})
	}
	groups := UserGroups{{Name: "Day", Members: members[:20]}, {Name: "day-", Members: members[20:]},
		{Name: "night", Members: members[15:]}}
	for _, c := range []struct {
		size       int
		body, want string
	}{
		{30, "@day @Day `@night`", ""},
		{30, "@day @night.", "@day, @night may notify 21 members of #ops. Send it?"},
		{30, "@day-", "@day, @day- may notify 21 members of #ops. Send it?"},
		{20, "@day @night @channel", ""},
		{30, "@day @here", "This may notify all 30 members of #ops. Send it?"},
		{unknownSize, "@day", ""},
		{unknownSize, "@day @night", "@day, @night may notify 21 members of #ops. Send it?"},
		{unknownSize, "@here", "This may notify all members of #ops. Send it?"},
	} {
		room := chat.Summary{Name: "#ops", Member: true, Members: c.size}
		if got := MentionQuestionFor(room, c.body, markup.Directory{}, groups); got != c.want {
			t.Errorf("%q among %d asks %q, want %q", c.body, c.size, got, c.want)
		}
	}
}
