package departure

import (
	"context"
	"strings"
	"testing"

	"parley/core/chat"
)

// A repeat points to what the first attempt may have left to do, and a room that only a stopped bot owns is named.
func TestToDoAfterOffboarding(t *testing.T) {
	rooms := []chat.RoomOverview{{Name: "#ops", Owners: []string{"digest"}},
		{Name: "#dev", Owners: []string{"digest", "bob"}}, {Name: "#diary"}}
	for _, tt := range []struct {
		before chat.Belongings
		text   string
		want   bool
	}{
		{chat.Belongings{Suspended: true}, "offboarded before", true},
		{chat.Belongings{Deleted: true}, "offboarded before", true},
		{chat.Belongings{}, "offboarded before", false},
		{chat.Belongings{Suspended: true, Admin: true}, "offboarded before", false},
		{chat.Belongings{Rooms: rooms, Bots: []string{"digest"}}, "owned only by those bots: #ops.", true},
		{chat.Belongings{Rooms: rooms}, "by those bots", false},
	} {
		lines := ManualSteps(&tt.before, nil, chat.Offboard{Name: "lea"}, func(words string) string { return words })
		if got := strings.Contains(strings.Join(lines, "\n"), tt.text); got != tt.want {
			t.Errorf("%+v: %q has %q: %t", tt.before, lines, tt.text, got)
		}
	}
}

// The webhooks of a leaver's bots are named, and so are the bots about which no answer comes.
func TestWebhooksOfBotsAreNamed(t *testing.T) {
	ask := func(_ context.Context, name string) *chat.Belongings {
		return map[string]*chat.Belongings{"idle": {},
			"digest": {Hooks: []chat.Hook{{Name: "news", RoomName: "#ops", Maker: "digest"}}}}[name]
	}
	for _, tt := range []struct {
		leaver chat.Belongings
		want   string
	}{
		{chat.Belongings{Bots: []string{"idle", "digest"}},
			"news in #ops (of digest). To replace a URL: parley hook take"},
		{chat.Belongings{Bots: []string{"idle", "lost", "digest"}},
			"URLs: lost, digest. To see them: user offboard BOT"},
		{chat.Belongings{Admin: true, OtherBots: []string{"digest"}}, "news in #ops"},
		{chat.Belongings{Bots: []string{"idle"}, OtherBots: []string{"digest"}}, ""},
		{chat.Belongings{Name: "digest", Bots: []string{"digest"}}, ""},
	} {
		got := strings.Join(FindBotHooks(t.Context(), &tt.leaver, ask).Notes("lea",
			func(words string) string { return words }), "\n")
		if !strings.Contains(got, tt.want) || (tt.want == "" && got != "") {
			t.Errorf("%+v: got %q, want %q", tt.leaver, got, tt.want)
		}
	}
}

// Whoever suspends, offboards or deletes somebody learns which user groups lose them.
func TestUserGroupsAreNamed(t *testing.T) {
	b := &chat.Belongings{Name: "lea", UserGroups: []string{"oncall"}}
	for want, lines := range map[string][]string{
		"will no longer include lea":                    Plan(b, chat.Offboard{}),
		"who is not notified of their mentions: oncall": Consequences(b, Suspension, strings.Clone),
		"removes lea from these user groups: oncall":    Consequences(b, Erasure, strings.Clone),
	} {
		if got := strings.Join(lines, "\n"); !strings.Contains(got, want) {
			t.Errorf("%q is missing from:\n%s", want, got)
		}
	}
}
