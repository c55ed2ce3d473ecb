package format

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
)

// A user who signs up as "Zoë Müller" gets that as their display name, and is offered a suggested account name.

// IsPersonalName reports whether text is not a valid account name but could be meant as a display name.
func IsPersonalName(text string) bool {
	first, _ := utf8.DecodeRuneInString(text)
	fitsDisplayName := utf8.ValidString(text) && utf8.RuneCountInString(text) <= chat.MaxDisplayName
	return !ValidName(text) && unicode.IsLetter(first) && fitsDisplayName &&
		!strings.ContainsFunc(text, func(r rune) bool {
			return unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
		})
}
