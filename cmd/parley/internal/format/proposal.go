package format

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
)

// Somebody who signs up as "Zoë Müller" gets that as a display name, and a proposal for the account's name.

// IsPersonalName reports whether a text that is no account's name may be meant as a display name.
func IsPersonalName(text string) bool {
	first, _ := utf8.DecodeRuneInString(text)
	fitsDisplayName := utf8.ValidString(text) && utf8.RuneCountInString(text) <= chat.MaxDisplayName
	return !ValidName(text) && unicode.IsLetter(first) && fitsDisplayName &&
		!strings.ContainsFunc(text, func(r rune) bool {
			return unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
		})
}
