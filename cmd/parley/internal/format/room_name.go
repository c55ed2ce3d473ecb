package format

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
	"parley/realnet/wire"
)

// ValidRoom is the grammar of the names of rooms, with their '#'. The servers check again, and refuse
// more of what is invisible.
func ValidRoom(name string) bool {
	if !chat.IsRoom(name) || !utf8.ValidString(name) {
		return false
	}
	name = NormalRoom(name)[1:]
	foreign := func(r rune) bool {
		if r < utf8.RuneSelf {
			return !ValidName("a" + string(r))
		}
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
	}
	return name != "" && !strings.ContainsAny(name[:1], "._-") && utf8.RuneCountInString(name) <= chat.MaxRoomName &&
		!strings.ContainsFunc(name, foreign)
}

// NormalRoom is a room's name as the servers keep it: composed, with its letters beyond ASCII in lower case. Other
// names stay as they are.
func NormalRoom(name string) string { return wire.NormalRoomName(name) }
