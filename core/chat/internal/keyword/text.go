package keyword

import (
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
)

// This file defines how keywords are compared with a text. The chat depends on the result, so it uses fixed ranges instead
// of the Unicode tables, and any change needs a new feature level.

// spacedRunes contains the letters and digits of the other scripts that put spaces between words: Greek, Cyrillic,
// Armenian, Hebrew, Arabic, the Indic scripts and Georgian.
var spacedRunes = chars.Ranges{
	{0x386, 0x386}, {0x388, 0x52f}, {0x531, 0x556}, {0x560, 0x588}, {0x5d0, 0x5ea}, {0x620, 0x669}, {0x66e, 0x6d3},
	{0x900, 0x963}, {0x966, 0xdff}, {0x10a0, 0x10fa},
}

// tokenLength returns the length of the word at the start of a text, or else of its first character. A keyword matches
// whole tokens, so "cat" is not found in "category", but a Chinese or Japanese keyword is found anywhere.
func tokenLength(text string) int {
	for i, r := range text {
		if isWordRune(r) {
			continue
		}
		if i == 0 {
			_, i = utf8.DecodeRuneInString(text)
		}
		return i
	}
	return len(text)
}

func isWordRune(r rune) bool {
	if r < utf8.RuneSelf {
		return chars.IsAlphanumeric(byte(r))
	}
	return chars.IsLatin(r) || spacedRunes.Has(r)
}

// capitals lists the upper-case letters of the common Latin, Greek and Cyrillic alphabets. Adding offset to one gives
// its lower-case letter. Where offset is 1, the two cases alternate.
var capitals = []struct{ first, last, offset rune }{
	{0xc0, 0xd6, 0x20}, {0xd8, 0xde, 0x20}, {0x100, 0x12e, 1}, {'İ', 'İ', 'i' - 'İ'}, {0x132, 0x136, 1}, {0x139, 0x147, 1},
	{0x14a, 0x176, 1}, {'Ÿ', 'Ÿ', 'ÿ' - 'Ÿ'}, {0x179, 0x17d, 1}, {0x1a0, 0x1a4, 1}, {0x1af, 0x1af, 1}, {0x200, 0x21e, 1},
	{0x386, 0x386, 0x26}, {0x388, 0x38a, 0x25}, {0x38c, 0x38c, 0x40}, {0x38e, 0x38f, 0x3f}, {0x391, 0x3a1, 0x20},
	{0x3a3, 0x3ab, 0x20}, {'ς', 'ς', 1},
	{0x400, 0x40f, 0x50}, {0x410, 0x42f, 0x20}, {0x48a, 0x4be, 1}, {0x4d0, 0x52e, 1},
	{0x1e00, 0x1e94, 1}, {0x1ea0, 0x1efe, 1},
}

// fold returns a keyword or a message body in lower case.
func fold(text string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		for _, c := range capitals {
			if r < c.first {
				break
			}
			if r <= c.last && (c.offset != 1 || (r-c.first)%2 == 0) {
				return r + c.offset
			}
		}
		return r
	}, text)
}
