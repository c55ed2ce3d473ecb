package overview

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// A thief's device cannot hide behind the id of the owner's, nor write to the terminal with its label.
func TestDevicesWithOneBeginning(t *testing.T) {
	list := []chat.Device{{ID: chat.DeviceID{0xab}}, {ID: chat.DeviceID{0xab, 15: 1}, Label: "\x1b[2J\n\u202e"}, {ID: chat.DeviceID{0xcd}}}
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
