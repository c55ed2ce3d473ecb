package searchtext

import (
	"strings"
	"sync/atomic"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// charClass determines how a character affects the term that the scanner is reading.
type charClass uint8

const (
	separator charClass = iota
	letter              // a letter or digit, which continues a word
	unspaced            // from a script without spaces between words; forms a term on its own
	symbol              // an emoji or other symbol; forms a term on its own
	// A mark is a combining character that changes the word and so stays with its letter, such as a Hindi vowel sign, a
	// Thai tone mark or the dakuten in が.
	mark
	accent     // a diacritic that users often omit, or a meaningless invisible character
	joiner     // an invisible character, for which users type either a space or nothing
	apostrophe // splits a word, but users often omit it
	modifier   // a skin tone, which is ignored so that 👍 finds 👍🏽
	tag        // a tag character, which turns 🏴 into a regional flag
	trademark  // ™ and similar signs
)

// foldedChar is one character of the output of fold, with its class.
type foldedChar struct {
	r     rune
	class charClass
}

// foldCache caches the results of fold in pages of 256 characters. To bound its size, it covers only the first two
// Unicode planes, which include the emoji.
var foldCache [0x200]atomic.Pointer[[256][]foldedChar]

func foldCached(r rune) []foldedChar {
	if int(r>>8) >= len(foldCache) {
		return fold(r)
	}
	page := foldCache[r>>8].Load()
	if page == nil {
		page = new([256][]foldedChar)
		for i := range page {
			page[i] = fold(r&^0xff + rune(i))
		}
		foldCache[r>>8].Store(page)
	}
	return page[r&0xff]
}

// fold normalises the case, width and spelling variants of a character, and decomposes it so that its combining marks
// become separate characters.
func fold(r rune) (chars []foldedChar) {
	// Don't decompose these characters: ‼ would become punctuation, ™ letters, and ㅋㅠ a syllable.
	c := classOf(r)
	isSign := c == trademark || c == apostrophe || c == accent
	isHangul := c == unspaced && 0x3131 <= r && r <= 0xd7a3 && unicode.Is(unicode.Hangul, r)
	if isSign || isEmoji(r) || isHangul {
		return []foldedChar{{r, c}}
	}
	for _, part := range norm.NFKD.String(string(r)) {
		// Check before case folding, which would turn the iota subscript in ᾳ into a letter.
		if classOf(part) == accent {
			chars = append(chars, foldedChar{part, accent})
			continue
		}
		for _, lower := range norm.NFKD.String(strings.ToLower(cases.Fold().String(string(part)))) {
			for _, plain := range substituteLetter(lower) {
				chars = append(chars, foldedChar{plain, classOf(plain)})
			}
		}
	}
	isSuperscript := strings.ContainsRune("¹²³", r) || ('⁰' <= r && r <= '⁹')
	if isSuperscript { // the joiner lets "m2" find m², and "note" find note¹
		return append([]foldedChar{{r, joiner}}, chars...)
	}
	return chars
}

// letterSubstitutes maps letters that Unicode doesn't decompose to the letters that users type instead.
var letterSubstitutes = map[rune]string{
	'ı': "i", 'ł': "l", 'ø': "o", 'đ': "d", 'ð': "d", 'þ': "th", 'æ': "ae", 'œ': "oe", 'ħ': "h", 'ŧ': "t",
	'ŋ': "n", 'ǥ': "g", 'ĸ': "k",
	'ə': "e", 'ǝ': "e", 'ɛ': "e", 'ɔ': "o", 'ɓ': "b", 'ɗ': "d", 'ɖ': "d", 'ƙ': "k", 'ƴ': "y", 'ƒ': "f",
	'ɲ': "n", 'ɨ': "i", 'ʉ': "u",
	'ґ': "г",
	// Arabic, Persian and Urdu. The forms of alef with hamza or madda decompose.
	'ٱ': "ا", 'ى': "ي", 'ی': "ي", 'ک': "ك", 'ة': "ه", 'ە': "ه", 'ہ': "ه", 'ۃ': "ه",
	// Hebrew final forms, so that a prefix search finds them, and Yiddish ligatures.
	'ך': "כ", 'ם': "מ", 'ן': "נ", 'ף': "פ", 'ץ': "צ", 'װ': "וו", 'ױ': "וי", 'ײ': "יי",
	// Malayalam and Bengali letters that older keyboards write as a consonant, a virama and a joiner.
	'ൺ': "ണ്", 'ൻ': "ന്", 'ർ': "ര്", 'ൽ': "ല്", 'ൾ': "ള്", 'ൿ': "ക്", 'ৎ': "ত্",
	'♯': "#",
}

func substituteLetter(r rune) string {
	if plain, ok := letterSubstitutes[r]; ok {
		return plain
	}
	if unicode.IsDigit(r) { // each script's ten digits are consecutive code points
		first := r
		for unicode.IsDigit(first - 1) {
			first--
		}
		return string('0' + (r-first)%10)
	}
	return string(r)
}

// formsDistinctLetter reports whether base and accent form a distinct Cyrillic letter whose accent is never omitted:
// мой is not мои. This doesn't apply to ё.
func formsDistinctLetter(base, accent rune) bool {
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

func classOf(r rune) charClass {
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
		// The range holds the vowels and final consonants of decomposed Hangul syllables.
		return mark
	case r == 'ー' || unicode.In(r, unspacedScripts...) || (0x20000 <= r && r <= 0x3ffff):
		// Unicode planes 2 and 3 are reserved for Han characters.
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

// isEmoji reports whether r is in an emoji block, including the code points reserved for future emoji, or is one of the
// emoji that are punctuation or have a decomposition. Together with category So, this covers Extended_Pictographic.
func isEmoji(r rune) bool {
	const (
		squaredLetters    = 0x1f100
		lastSquaredLetter = 0x1f16f
	)
	isSquaredLetter := squaredLetters <= r && r <= lastSquaredLetter
	inEmojiBlock := (0x1f000 <= r && r <= 0x1faff) || (0x1fc00 <= r && r <= 0x1fffd)
	return (inEmojiBlock && !isSquaredLetter) || strings.ContainsRune("‼⁉ℹ↔Ⓜ◻◼◽◾⤴⤵〰〽㊗㊙", r)
}
