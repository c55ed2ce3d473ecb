package format

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
	"parley/realnet/wire"
)

// ValidRoom reports whether name, including its '#', is a syntactically valid room name. The servers validate it again
// and reject more invisible characters.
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

// NormalRoom returns a room's name as the servers store it: in composed Unicode form, with non-ASCII letters in lower
// case. Other names are returned unchanged.
func NormalRoom(name string) string { return wire.NormalizeRoomName(name) }
