// Package chars classifies, folds and quotes the characters of names and texts. The chat must give the same results in
// every version, so this package uses fixed ranges instead of the Unicode tables, which grow. Any change needs a new
// feature level.
package chars

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Ranges is a list of inclusive character ranges.
type Ranges [][2]rune

// Has reports whether r is in one of the ranges.
func (list Ranges) Has(r rune) bool {
	return slices.ContainsFunc(list, func(span [2]rune) bool { return span[0] <= r && r <= span[1] })
}

var (
	// hiddenRunes contains control characters, line separators, bidirectional controls, invisible characters and
	// characters without a standard glyph.
	hiddenRunes = Ranges{
		{0, 0x1f}, {0x7f, 0x9f}, {0xad, 0xad}, {0x34f, 0x34f}, {0x61c, 0x61c}, {0x115f, 0x1160},
		{0x17b4, 0x17b5}, {0x180b, 0x180f},
		{0x200b, 0x200b}, {0x200e, 0x200f}, {0x2028, 0x202e}, {0x2060, 0x206f}, {0x2800, 0x2800},
		{0x3164, 0x3164}, {0xe000, 0xf8ff},
		{0xfdd0, 0xfdef}, {0xfeff, 0xfeff}, {0xffa0, 0xffa0}, {0xfff0, 0xffff}, {0x1bca0, 0x1bca3}, {0x1d173, 0x1d17a},
		{0xe0000, 0xe001f}, {0xe0080, 0xe00ff}, {0xe01f0, 0x10ffff},
	}
	// shapingRunes contains invisible characters that emoji and some scripts need: joiners, variation selectors and
	// tags.
	shapingRunes = Ranges{{0x200c, 0x200d}, {0xfe00, 0xfe0f}, {0xe0020, 0xe007f}, {0xe0100, 0xe01ef}}
	spaceRunes   = Ranges{{' ', ' '}, {0xa0, 0xa0}, {0x1680, 0x1680}, {0x2000, 0x200a}, {0x202f, 0x202f},
		{0x205f, 0x205f}, {0x3000, 0x3000}}
	// latinRunes contains the non-ASCII Latin letters and the combining accents. The web app's markup.js has a copy.
	latinRunes = Ranges{
		{0xaa, 0xaa}, {0xba, 0xba}, {0xc0, 0xd6}, {0xd8, 0xf6}, {0xf8, 0x2bb}, {0x300, 0x36f}, {0x1ab0, 0x1aff},
		{0x1d00, 0x1eff}, {0x2c60, 0x2c7f}, {0xa720, 0xa7ff}, {0xab30, 0xab6f}, {0xfb00, 0xfb06}, {0xfe20, 0xfe2f},
	}
)

// IsHidden reports whether r is a control character, or another character that a name or line must not contain.
func IsHidden(r rune) bool { return hiddenRunes.Has(r) }

// IsLatin reports whether r is a non-ASCII Latin letter or a combining accent.
func IsLatin(r rune) bool { return latinRunes.Has(r) }

// IsSpace reports whether r is a space of any width.
func IsSpace(r rune) bool { return spaceRunes.Has(r) }

// IsVisible reports whether r has a glyph of its own.
func IsVisible(r rune) bool {
	return !hiddenRunes.Has(r) && !shapingRunes.Has(r) && !spaceRunes.Has(r)
}

// ValidLine reports whether text is empty, or is one line of UTF-8 that starts with a visible character and contains no
// hidden characters.
func ValidLine(text string) bool {
	first, _ := utf8.DecodeRuneInString(text)
	return text == "" || (utf8.ValidString(text) && IsVisible(first) && !strings.ContainsFunc(text, hiddenRunes.Has))
}

// PrintableASCII reports whether text contains only ASCII letters, digits and punctuation. Spaces are not allowed.
func PrintableASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}

// IsControl reports whether r is a C0 or C1 control character.
func IsControl(r rune) bool { return r < ' ' || (0x7f <= r && r < 0xa0) }

// IsAlphanumeric reports whether c is an ASCII letter or digit.
func IsAlphanumeric(c byte) bool {
	return isDigit(c) || isLower(c) || isUpper(c)
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isLower(c byte) bool { return 'a' <= c && c <= 'z' }
func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }

// OneOf reports whether list contains the byte c.
func OneOf(c byte, list string) bool { return strings.IndexByte(list, c) >= 0 }

// Fold returns the key by which names are compared. It converts A to Z to lower case and keeps all other bytes.
func Fold(name string) string {
	i := 0
	for i < len(name) && !isUpper(name[i]) {
		i++
	}
	if i == len(name) {
		return name
	}
	b := []byte(name)
	for ; i < len(b); i++ {
		if isUpper(b[i]) {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}
