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

// A muted room that was marked as unread has an indicator until its read marker moves.
func TestMutedRoomMarkedAsUnread(t *testing.T) {
	set := ShowAsUnread(1, chat.NotifyNothing, 4)[0]
	f := UnreadState{Preferences: PreferencesOf([]chat.Choice{{Key: set.Key, Value: set.Value}})}
	for read, want := range map[uint64]int{4: 2, 5: 0} {
		room := chat.Summary{ID: 1, Name: "#ops", Member: true, First: 1, Last: 6, Read: read, Unread: 6 - read}
		if got := f.BadgeOf(&room, chat.NotifyNothing, nil); got.Unread != want || got.Personal {
			t.Errorf("read up to %d: got %+v, want %d unread", read, got, want)
		}
	}
}

// Notices about other members don't make a private room new again, but being added again does.
func TestOpenedPrivateRoomStaysOpened(t *testing.T) {
	c := PreferencesOf([]chat.Choice{{Key: "opened:1", Value: "2"}})
	for first, want := range map[uint64]bool{2: true, 6: false} {
		if got := c.wasOpened(&chat.Summary{ID: 1, Private: true, Added: true, First: first, Read: 6}); got != want {
			t.Errorf("history from %d: opened is %v", first, got)
		}
	}
}
