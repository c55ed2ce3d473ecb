// Package accountname suggests a name for a new account during sign-up, SSO sign-in or import. It is not in core
// because its results depend on the Unicode tables of the build.
//
// The web app's form has its own implementation of Propose and Next, and TestPageProposesTheSameNames checks that the
// two agree.
package accountname

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"parley/core/chat"
)

// Choose returns wanted if it is a valid account name. Otherwise it applies spell to wanted and then to each of the
// others, and returns the first non-empty result, or "". spell is Propose or Imported.
func Choose(spell func(string) string, wanted string, others ...string) string {
	if chat.ValidName(wanted) {
		return wanted
	}
	for _, text := range append([]string{wanted}, others...) {
		if name := spell(text); name != "" {
			return name
		}
	}
	return ""
}

// ForPerson chooses a name from the texts that an identity provider has for a user, in order of preference. A text that
// would lose letters, such as "иван.k", is used only if no other text yields a name.
func ForPerson(texts ...string) string {
	isLost := func(r rune) bool { return r > unicode.MaxASCII && unicode.IsLetter(r) && !unicode.Is(unicode.Lm, r) }
	losesLetters := func(text string) bool { return text == "" || strings.ContainsFunc(Fold(text), isLost) }
	ordered := append(slices.DeleteFunc(slices.Clone(texts), losesLetters), texts...)
	return Choose(Propose, ordered[0], ordered[1:]...)
}

// Mailbox returns the user's part of an email address or username, such as "ada" for both ada+chat@example.org and
// CORP\ada.
func Mailbox(address string) string {
	address = address[strings.LastIndexByte(address, '\\')+1:]
	return address[:strings.IndexAny(address+"@", "+@")]
}

// latinLetters transliterates the Latin letters that Unicode does not decompose to ASCII.
var latinLetters = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "đ", "d", "ð", "d", "þ", "th",
	"ł", "l", "ı", "i", "ħ", "h", "ə", "e", "ŋ", "ng")

// Fold converts text to lower case and removes accents, so that typed input can be matched against it. It keeps marks
// that change the word, such as Hindi vowel signs. The web app has the same function in fold.js.
func Fold(text string) string {
	return latinLetters.Replace(strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Mn, r) && (r < 0x700 || r >= 0xfe00):
			// Drop accents, Hebrew and Arabic vowel marks, and variation selectors.
			return -1
		case r == 'ς':
			return 'σ'
		case r == '’':
			return '\''
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(text)))
}

// Propose derives an account name such as zoe.muller from a display name. It returns "" if the display name has no
// Latin letters.
func Propose(displayName string) string {
	var words []string
	separates := func(r rune) bool { return unicode.IsSpace(r) || r == '.' || r == ',' || r == '@' }
	for word := range strings.FieldsFuncSeq(Fold(displayName), separates) {
		word = strings.Map(func(r rune) rune {
			if !chat.ValidName("a" + string(r)) {
				return -1
			}
			return r
		}, word)
		if word = strings.Trim(word, "_-"); word != "" {
			words = append(words, word)
		}
	}
	name := cutName(strings.Join(words, "."), MaxLen)
	if !strings.ContainsFunc(name, unicode.IsLetter) {
		return ""
	}
	return name
}

// Next proposes an alternative to a name that is taken: zoe2 for zoe, then zoe3.
func Next(taken string) string {
	stem := strings.TrimRight(taken, "0123456789")
	n, err := strconv.ParseUint(taken[len(stem):], 10, 32)
	if err != nil {
		n = 1
	}
	number := strconv.FormatUint(n+1, 10)
	return cutName(stem, MaxLen-len(number)) + number
}

// MaxLen is the maximum length of an account name.
const MaxLen = 32

func cutName(name string, most int) string {
	return strings.TrimRight(name[:min(len(name), most)], "._-")
}
