package wire

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"parley/core/chat"
)

// NormalRoomName gives the name of a room the one form in which the chat compares it: composed (NFC), with its letters
// beyond ASCII in lower case. The chat folds ASCII itself, and may not depend on Unicode's tables. Other names, and bad
// texts, stay as they are.
func NormalRoomName(name string) string {
	if !chat.IsRoom(name) || !strings.ContainsFunc(name, beyondASCII) || text("room", name) != nil {
		return name
	}
	letters := []rune(norm.NFC.String(name))
	for i, r := range letters {
		if beyondASCII(r) {
			letters[i] = unicode.ToLower(r)
		}
		if letters[i] == 'σ' || letters[i] == 'ς' { // Greek writes the same letter differently at the end of a word
			letters[i] = 'ς'
			if i+1 < len(letters) && unicode.In(letters[i+1], unicode.Letter, unicode.Mark) {
				letters[i] = 'σ'
			}
		}
	}
	if normal := norm.NFC.String(string(letters)); len(normal) <= MaxText {
		return normal
	}
	return name // far too long for a room
}

func beyondASCII(r rune) bool { return r >= utf8.RuneSelf }
