package overview

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// A thief's device cannot hide behind the id of the owner's, nor write to the terminal with its label.
func TestDevicesWithOneBeginning(t *testing.T) {
	list := []chat.Device{{ID: chat.DeviceID{0xab}}, {ID: chat.DeviceID{0xab, 15: 1}, Label: "\x1b[2J\n\u202e"},
		{ID: chat.DeviceID{0xcd}}}
	for i, shown := range Devices(list) {
		if found, err := FindDevice(list, strings.ToUpper(shown.ID)); err != nil || found != list[i] {
			t.Errorf("%s finds %v, %v", shown.ID, found, err)
		}
		if strings.ContainsAny(shown.String(), "\x1b\n\u202e") {
			t.Errorf("shown as %q", shown)
		}
	}
	for _, id := range []string{"", "cd", "ab000000", "ef000000"} {
		if found, err := FindDevice(list, id); err == nil {
			t.Errorf("%q finds %v", id, found)
		}
	}
}

// After an unarchive or a rename, the active room of a name need not be the newest.
func TestFindRoomPrefersTheActiveOne(t *testing.T) {
	rooms := []chat.RoomOverview{{ID: 1, Name: "#ärger"}, {ID: 2, Name: "#ärger", Archived: true},
		{ID: 3, Name: "#b", Archived: true}, {ID: 4, Name: "#b", Archived: true}}
	for name, want := range map[string]chat.ConversationID{
		"#A\u0308rger": 1, "#ärger:2": 2, "#b": 4, "#b:3": 3, "#c": 0,
	} {
		if got, ok := FindRoom(rooms, name); got.ID != want || ok != (want != 0) {
			t.Errorf("%s is room %d, want %d", name, got.ID, want)
		}
	}
}

// Columns line up whatever the names are made of.
func TestRoomLinesAreAligned(t *testing.T) {
	lines := RoomLines([]chat.RoomOverview{{Name: "#ops"}, {Name: "#" + strings.Repeat("長", 15)}})
	if want := "#ops" + strings.Repeat(" ", 27+2) + "public"; !strings.HasPrefix(lines[0], want) ||
		!strings.Contains(lines[1], "長  public") {
		t.Errorf("got\n%s", strings.Join(lines, "\n"))
	}
}
