package wire

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"parley/core/chat"
)

// NormalizeRoomName returns the canonical form of a room name: NFC, with non-ASCII letters in lower case. This is done
// here because package chat must not depend on Unicode tables, and folds only ASCII itself. Names that aren't rooms,
// and invalid strings, are returned unchanged.
func NormalizeRoomName(name string) string {
	if !chat.IsRoom(name) || !strings.ContainsFunc(name, isNonASCII) || text("room", name) != nil {
		return name
	}
	letters := []rune(norm.NFC.String(name))
	for i, r := range letters {
		if isNonASCII(r) {
			letters[i] = unicode.ToLower(r)
		}
		// Greek sigma has a different form at the end of a word.
		if letters[i] == 'σ' || letters[i] == 'ς' {
			letters[i] = 'ς'
			if i+1 < len(letters) && unicode.In(letters[i+1], unicode.Letter, unicode.Mark) {
				letters[i] = 'σ'
			}
		}
	}
	if normal := norm.NFC.String(string(letters)); len(normal) <= MaxText {
		return normal
	}
	return name // far too long to be a valid room name anyway
}

// normalizeRoomList applies NormalizeRoomName to each name in a comma-separated list.
func normalizeRoomList(list string) string {
	names := strings.Split(list, ",")
	for i, name := range names {
		names[i] = NormalizeRoomName(name)
	}
	return strings.Join(names, ",")
}

func isNonASCII(r rune) bool { return r >= utf8.RuneSelf }
