package keyword

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
)

// A keyword should match whatever a reader would call the same word, however it was typed. Keywords and messages are
// therefore both reduced to one spelling, which has no case, no typographic variants and separate accents.

// tokenStart precedes each token. It is a control character, which no token contains.
const tokenStart = 0

// tokens is a text in its reduced spelling, with a tokenStart before each token.
type tokens []rune

var (
	// spacedRunes contains the letters and digits of the other scripts that put spaces between words: Greek, Cyrillic,
	// Armenian, Hebrew, Arabic, the Indic scripts and Georgian. Feature level 13 uses it too.
	spacedRunes = chars.Ranges{
		{0x386, 0x386}, {0x388, 0x52f}, {0x531, 0x556}, {0x560, 0x588}, {0x5d0, 0x5ea}, {0x620, 0x669}, {0x66e, 0x6d3},
		{0x900, 0x963}, {0x966, 0xdff}, {0x10a0, 0x10fa},
	}
	// moreSpacedRunes adds further Arabic letters and Ethiopic.
	moreSpacedRunes = chars.Ranges{{0x6d5, 0x6d5}, {0x750, 0x77f}, {0x1200, 0x135f}}
	// ignoredRunes contains the soft hyphen, the optional vowel marks of Hebrew and Arabic, the Arabic elongation, and the
	// joiners, direction marks and variation selectors, none of which changes a word.
	ignoredRunes = chars.Ranges{
		{0xad, 0xad}, {0x34f, 0x34f}, {0x591, 0x5bd}, {0x5bf, 0x5bf}, {0x5c1, 0x5c2}, {0x5c7, 0x5c7}, {0x61c, 0x61c},
		{0x640, 0x640}, {0x64b, 0x65f}, {0x670, 0x670}, {0x200b, 0x200f}, {0x202a, 0x202e}, {0x2060, 0x206f},
		{0xfe00, 0xfe0f}, {0xfeff, 0xfeff},
	}
)

func isWordRune(r rune) bool {
	if r < utf8.RuneSelf {
		return chars.IsAlphanumeric(byte(r))
	}
	return chars.IsLatin(r) || spacedRunes.Has(r)
}

func isInWord(r rune) bool { return isWordRune(r) || (r >= utf8.RuneSelf && moreSpacedRunes.Has(r)) }

func isAccent(r rune) bool { return 0x300 <= r && r <= 0x36f }

// IsComma reports whether r separates the keywords of a list. Chinese, Japanese and Arabic keyboards have their own
// commas. The web app's keywords.js has a copy.
func IsComma(r rune) bool { return slices.Contains([]rune{',', '，', '、', '､', '\u060c'}, r) }

// add appends the reduced spelling of a character.
func (t *tokens) add(r rune) {
	if r >= utf8.RuneSelf {
		if ignoredRunes.Has(r) {
			return
		}
		r = plainVariant(foldCase(r))
		if i, found := slices.BinarySearchFunc(decompositions, r, compareDecomposition); found {
			t.add(decompositions[i].first)
			if second := decompositions[i].second; second != 0 {
				t.add(second)
			}
			return
		}
	}
	switch {
	case 'A' <= r && r <= 'Z':
		r += 'a' - 'A'
	case chars.IsControl(r):
		r = ' '
	}
	t.addReduced(r)
}

// addReduced appends a character that is in its reduced spelling, but may combine with the previous character.
func (t *tokens) addReduced(r rune) {
	end := len(*t) - 1
	if end < 0 {
		*t = append(*t, tokenStart, r)
		return
	}
	last := (*t)[end]
	isVoicing := r == 0x3099 || r == 0x309a // turns one kana into another
	switch syllable := hangulSyllable(last, r); {
	case last == ' ' && r == ' ', isOptionalAccent(last, r):
	case syllable != 0:
		(*t)[end] = syllable
	case isAccent(last) && isAccent(r): // keyboards type the two accents of a Vietnamese vowel in either order
		*t = append((*t)[:end], min(last, r), max(last, r))
	case isVoicing && last != tokenStart, isInWord(last) && isInWord(r):
		*t = append(*t, r)
	default:
		*t = append(*t, tokenStart, r)
	}
}

func compareDecomposition(d decomposition, r rune) int { return cmp.Compare(d.from, r) }

func foldCase(r rune) rune {
	i, _ := slices.BinarySearchFunc(caseRanges, r, func(c caseRange, r rune) int { return cmp.Compare(c.last, r) })
	if i < len(caseRanges) {
		if c := caseRanges[i]; r >= c.first && (r-c.first)%c.step == 0 {
			return r + c.offset
		}
	}
	return r
}

// plainVariant maps the characters that differ only by keyboard or typography to one of them.
func plainVariant(r rune) rune {
	switch {
	case 0xff01 <= r && r <= 0xff5e: // full-width ASCII
		return r - 0xff01 + '!'
	case 0x660 <= r && r <= 0x669, 0x6f0 <= r && r <= 0x6f9: // Arabic and Persian digits
		return '0' + r%16
	case chars.IsSpace(r), r == 0x2028, r == 0x2029:
		return ' '
	}
	switch r {
	case '’', '‘', 'ʼ', 'ʻ', '´', '′':
		return '\''
	case '“', '”', '„':
		return '"'
	case '‐', '‑', '‒', '–', '−':
		return '-'
	case 0x326: // Romanian is typed with a comma below or a cedilla
		return 0x327
	case 0x6a9: // the Persian kaf
		return 0x643
	case 0x6cc: // the Persian yeh
		return 0x64a
	}
	return r
}

// isOptionalAccent reports whether writers may omit an accent after a letter. Greek capitals have no accents, Russian
// usually writes ё as е, and lower-casing İ can leave a dot.
func isOptionalAccent(letter, accent rune) bool {
	if 'α' <= letter && letter <= 'ω' {
		return isAccent(accent)
	}
	return (letter == 'е' && accent == 0x308) || (letter == 'i' && accent == 0x307)
}

// hangulSyllable returns the syllable that a Korean letter forms with the previous character, or 0. See section 3.12 of
// the Unicode Standard.
func hangulSyllable(last, r rune) rune {
	const (
		vowels = 21
		finals = 28
	)
	switch {
	case 0x1161 <= r && r <= 0x1175 && 0x1100 <= last && last <= 0x1112:
		return 0xac00 + ((last-0x1100)*vowels+r-0x1161)*finals
	case r < 0x11a8 || r > 0x11c2:
	case 0xac00 <= last && last <= 0xd7a3 && (last-0xac00)%finals == 0:
		return last + r - 0x11a7
	}
	return 0
}
