package departure

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// A repeat points to what the first attempt may have left to do, and a room that only a stopped bot owns is named.
func TestToDoAfterOffboarding(t *testing.T) {
	rooms := []chat.RoomOverview{{Name: "#ops", Owners: []string{"digest"}}, {Name: "#dev", Owners: []string{"digest", "bob"}}, {Name: "#diary"}}
	for _, tt := range []struct {
		before chat.Belongings
		text   string
		want   bool
	}{
		{chat.Belongings{Suspended: true}, "offboarded before", true},
		{chat.Belongings{Deleted: true}, "offboarded before", true},
		{chat.Belongings{}, "offboarded before", false},
		{chat.Belongings{Suspended: true, Admin: true}, "offboarded before", false},
		{chat.Belongings{Rooms: rooms, Bots: []string{"digest"}}, "bots own these rooms now: #ops.", true},
		{chat.Belongings{Rooms: rooms}, "bots own", false},
	} {
		lines := ToDo(&tt.before, nil, chat.Offboard{Name: "lea"}, func(words string) string { return words })
		if got := strings.Contains(strings.Join(lines, "\n"), tt.text); got != tt.want {
			t.Errorf("%+v: %q has %q: %t", tt.before, lines, tt.text, got)
		}
	}
}
