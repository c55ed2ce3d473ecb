package attention

import (
	"slices"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/event"
)

// Keys that no client of ours writes mean nothing, and stay. Those that have no effect any more are useless.
func TestChoices(t *testing.T) {
	var list []chat.Choice
	for _, key := range []string{"star:1", "star:9", "star:02", "star:", "star:3:4", "closed:1", "closed:2",
		"opened:1", "opened:2",
		"saved:1:5", "saved:1", "saved:1:0", "saved:x:1", "saved:2:7", "later:1", "later"} {
		list = append(list, chat.Choice{Key: key, Value: "4"})
	}
	c := PreferencesOf(list)
	if !c.Starred(1) || c.Starred(2) || c.Starred(3) || c.OnlyUnread {
		t.Errorf("the choices are %+v", c)
	}
	if want := []event.MessageID{{Conversation: 2, Seq: 7}, {Conversation: 1, Seq: 5}}; !slices.Equal(c.Saved, want) {
		t.Errorf("saved are %v, want %v", c.Saved, want)
	}
	got := c.PruneCommands([]chat.Summary{{ID: 1, Last: 4}, {ID: 2, Last: 5, Added: true}})
	if want := []chat.SetChoice{{Key: "closed:2"}, {Key: "opened:1"}, {Key: "star:9"}}; !slices.Equal(got, want) {
		t.Errorf("useless are %v, want %v", got, want)
	}
}
