package linemode

import (
	"testing"

	"parley/internal/terminal/cluster"
)

// At a room's prompt, a line that begins with a user group is a text, also if the group's name ends in punctuation.
func TestLineThatBeginsWithUserGroup(t *testing.T) {
	d := Dialogue{terminal: true, to: "#ops", userGroups: &userGroups{}}
	d.userGroups.list.Store(&cluster.UserGroups{{Name: "etc."}, {Name: "ops-"}, {Name: "qa"}})
	for line, want := range map[string]bool{
		"@etc. look": true, "@etc., look": true, "@ops-: look": true, "@QA. Look": true,
		"@here!": true, "@etc look": false,
	} {
		if got := d.callsMembers(line); got != want {
			t.Errorf("%q calls members: %v, want %v", line, got, want)
		}
	}
}
