package keyword

import (
	"strings"
	"unicode/utf8"
)

// This file defines how feature level 13 compares keywords with a text. That level is released, so nothing here may change.

// tokenLengthAtLevel13 returns the length of the word at the start of a text, or else of its first character.
func tokenLengthAtLevel13(text string) int {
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

// foldAtLevel13 returns a keyword or a message body in lower case.
func foldAtLevel13(text string) string {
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
