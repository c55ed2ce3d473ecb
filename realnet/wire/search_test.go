package wire

import (
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// A search that an older server would misread has a later level, so no client sends it there. Others keep theirs.
func TestFiltersNeedALaterServer(t *testing.T) {
	for q, want := range map[replica.Search]uint8{
		{Words: "from:ada", In: "#ops", Before: 9, Limit: 2}: chat.Rooms, {}: chat.Rooms,
		{Words: "a", From: "ada"}: chat.Teams, {Words: "a", Since: 1}: chat.Teams, {Words: "a", Until: 1}: chat.Teams,
		{In: "#ops"}:      chat.Teams,
		{Forgiving: true}: chat.Continuity, {With: replica.HasLink}: chat.Continuity,
		{Without: replica.HasFile}: chat.Continuity,
	} {
		w, err := EncodeCall(&replica.Call{Query: q}, &Secrets{})
		if err != nil || LevelOf(w) != want {
			t.Errorf("%+v has level %d, want %d (%v)", q, LevelOf(w), want, err)
		}
	}
}
