package accountname

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"parley/core/chat"
)

// importedLetters transliterates letters for imports. An import must give each user the same name as released versions
// do, so this table must never change.

var importedLetters = strings.NewReplacer("ß", "ss", "æ", "ae", "Æ", "Ae", "œ", "oe", "Œ", "Oe", "ø", "o", "Ø", "O",
	"ł", "l", "Ł", "L", "đ", "d", "Đ", "D", "ð", "d", "þ", "th", "ı", "i")

// Imported is like Propose, but uses the spelling for imported accounts, such as zoe-muller.
func Imported(text string) string {
	ascii := strings.Map(func(r rune) rune {
		switch {
		case unicode.IsMark(r):
			return -1
		case r > unicode.MaxASCII:
			return ' '
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(importedLetters.Replace(text)))
	return Dashed(ascii, MaxLen)
}

// Dashed keeps letters of any script, digits and "._-", and replaces other characters with dashes. The result has no
// more than most characters.
func Dashed(text string, most int) string {
	var kept []rune
	for _, r := range norm.NFC.String(text) {
		isSign := r == '.' || r == '_' || r == '-'
		switch {
		case len(kept) == most:
		case isSign && len(kept) > 0, chat.ValidRoomName("#" + string(r)):
			kept = append(kept, r)
		case !isSign && !unicode.IsMark(r) && len(kept) > 0 && kept[len(kept)-1] != '-':
			kept = append(kept, '-')
		}
	}
	return strings.TrimRight(string(kept), "-")
}
