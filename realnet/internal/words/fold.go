package words

import (
	"strings"
	"sync/atomic"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// class says what a character does to the term that is being read.
type class uint8

const (
	separator class = iota
	letter          // or a digit: it goes on with a word
	unspaced        // of a script in which spaces do not tell where a word ends: it is a term of its own
	symbol          // the same for emoji and other signs
	// it makes another word, and stays with its letter: the vowels of Hindi, the tones of Thai, the dots of が
	mark
	accent     // people leave it out; also what is invisible and means nothing
	joiner     // invisible, where some people put a space and some nothing
	apostrophe // it parts a word, and people leave it out
	modifier   // a skin tone: 👍 finds 👍🏽
	tag        // it makes the flag of a region out of 🏴
	trademark  // ™ and its like
)

// char is one character after folding.
type char struct {
	r     rune
	class class
}

// folded caches fold, 256 characters at a time. It ends where the scripts and emoji do, which bounds its memory.
var folded [0x200]atomic.Pointer[[256][]char]

func foldCached(r rune) []char {
	if int(r>>8) >= len(folded) {
		return fold(r)
	}
	page := folded[r>>8].Load()
	if page == nil {
		page = new([256][]char)
		for i := range page {
			page[i] = fold(r&^0xff + rune(i))
		}
		folded[r>>8].Store(page)
	}
	return page[r&0xff]
}

// fold removes differences of case, width and spelling from one character, and takes its marks off as
// characters of their own.
func fold(r rune) (chars []char) {
	// Decomposing would turn ‼ into punctuation, ™ into letters, and ㅋㅠ into a syllable.
	c := classOf(r)
	isSign := c == trademark || c == apostrophe || c == accent
	isHangul := c == unspaced && 0x3131 <= r && r <= 0xd7a3 && unicode.Is(unicode.Hangul, r)
	if isSign || isEmoji(r) || isHangul {
		return []char{{r, c}}
	}
	for _, part := range norm.NFKD.String(string(r)) {
		if classOf(part) == accent { // before the case is folded, which makes a letter of the iota below ᾳ
			chars = append(chars, char{part, accent})
			continue
		}
		for _, lower := range norm.NFKD.String(strings.ToLower(cases.Fold().String(string(part)))) {
			for _, plain := range plainOf(lower) {
				chars = append(chars, char{plain, classOf(plain)})
			}
		}
	}
	isSuperscript := strings.ContainsRune("¹²³", r) || ('⁰' <= r && r <= '⁹')
	if isSuperscript { // m² is m2, and note¹ is a note
		return append([]char{{r, joiner}}, chars...)
	}
	return chars
}

// plainLetters are what people type for letters that Unicode does not decompose.
var plainLetters = map[rune]string{
	'ı': "i", 'ł': "l", 'ø': "o", 'đ': "d", 'ð': "d", 'þ': "th", 'æ': "ae", 'œ': "oe", 'ħ': "h", 'ŧ': "t",
	'ŋ': "n", 'ǥ': "g", 'ĸ': "k",
	'ə': "e", 'ǝ': "e", 'ɛ': "e", 'ɔ': "o", 'ɓ': "b", 'ɗ': "d", 'ɖ': "d", 'ƙ': "k", 'ƴ': "y", 'ƒ': "f",
	'ɲ': "n", 'ɨ': "i", 'ʉ': "u",
	'ґ': "г",
	// Arabic, Persian and Urdu. The forms of alef with hamza or madda decompose.
	'ٱ': "ا", 'ى': "ي", 'ی': "ي", 'ک': "ك", 'ة': "ه", 'ە': "ه", 'ہ': "ه", 'ۃ': "ه",
	// Hebrew letters at the end of a word, so that a prefix finds them, and the ligatures of Yiddish.
	'ך': "כ", 'ם': "מ", 'ן': "נ", 'ף': "פ", 'ץ': "צ", 'װ': "וו", 'ױ': "וי", 'ײ': "יי",
	// Malayalam and Bengali letters that older keyboards write as a consonant, a virama and a joiner.
	'ൺ': "ണ്", 'ൻ': "ന്", 'ർ': "ര്", 'ൽ': "ല്", 'ൾ': "ള്", 'ൿ': "ക്", 'ৎ': "ত্",
	'♯': "#",
}

func plainOf(r rune) string {
	if plain, ok := plainLetters[r]; ok {
		return plain
	}
	if unicode.IsDigit(r) { // each script has its ten in a row
		first := r
		for unicode.IsDigit(first - 1) {
			first--
		}
		return string('0' + (r-first)%10)
	}
	return string(r)
}

// makesLetter reports whether an accent makes a Cyrillic letter that nobody writes without it: мой is not
// мои. ё is not among them.
func makesLetter(base, accent rune) bool {
	switch accent {
	case '\u0306':
		return base == 'и' || base == 'у'
	case '\u0308':
		return base == 'і'
	}
	return false
}

var unspacedScripts = []*unicode.RangeTable{unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul,
	unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar}

func classOf(r rune) class {
	switch {
	case strings.ContainsRune("™®©℠℗", r):
		return trademark
	case strings.ContainsRune("'’‘`´ʼʻʹʾʿ׳״·", r):
		return apostrophe
	case r == '\u200b' || r == '\u200c':
		return joiner
	case 0x1f3fb <= r && r <= 0x1f3ff:
		return modifier
	case 0xe0020 <= r && r <= 0xe007f:
		return tag
	case isAccent(r):
		return accent
	case isEmoji(r) || unicode.Is(unicode.So, r):
		return symbol
	case unicode.IsMark(r) || (0x1160 <= r && r <= 0x11ff):
		// with the vowels and final consonants of a decomposed Hangul syllable
		return mark
	case r == 'ー' || unicode.In(r, unspacedScripts...) || (0x20000 <= r && r <= 0x3ffff):
		// two planes are reserved for Han
		return unspaced
	case unicode.IsLetter(r) || unicode.IsNumber(r):
		return letter
	}
	return separator
}

func isAccent(r rune) bool {
	switch {
	case 0x300 <= r && r <= 0x36f, 0x1ab0 <= r && r <= 0x1aff, 0x1dc0 <= r && r <= 0x1dff, 0x20d0 <= r && r <= 0x20ff,
		0xfe20 <= r && r <= 0xfe2f:
		return true
	case 0x483 <= r && r <= 0x74f, 0x898 <= r && r <= 0x8ff: // Cyrillic, Hebrew, Arabic and Syriac
		return r == 'ـ' || unicode.IsMark(r) || unicode.Is(unicode.Cf, r)
	}
	return unicode.In(r, unicode.Cf, unicode.Variation_Selector)
}

// isEmoji covers Extended_Pictographic where category So does not: the blocks that Unicode reserves for future emoji,
// and the emoji that are punctuation or have a decomposition.
func isEmoji(r rune) bool {
	const (
		squaredLetters    = 0x1f100
		lastSquaredLetter = 0x1f16f
	)
	isSquaredLetter := squaredLetters <= r && r <= lastSquaredLetter
	inEmojiBlock := (0x1f000 <= r && r <= 0x1faff) || (0x1fc00 <= r && r <= 0x1fffd)
	return (inEmojiBlock && !isSquaredLetter) || strings.ContainsRune("‼⁉ℹ↔Ⓜ◻◼◽◾⤴⤵〰〽㊗㊙", r)
}
