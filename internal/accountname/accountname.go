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

// Choose gives the wanted name if an account can have it. Otherwise it gives the first name that spell makes of it
// or of the other texts, or "". spell is Propose, or Imported.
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

// ForPerson is Choose for what a provider knows of somebody, with the best text first. A text that would lose
// letters, as "иван.k" does, counts only if no other gives a name.
func ForPerson(texts ...string) string {
	isLost := func(r rune) bool { return r > unicode.MaxASCII && unicode.IsLetter(r) && !unicode.Is(unicode.Lm, r) }
	losesLetters := func(text string) bool { return text == "" || strings.ContainsFunc(Plain(text), isLost) }
	ordered := append(slices.DeleteFunc(slices.Clone(texts), losesLetters), texts...)
	return Choose(Propose, ordered[0], ordered[1:]...)
}

// Mailbox gives the person's own part of an address or a username: "ada" of ada+chat@example.org and of CORP\ada.
func Mailbox(address string) string {
	address = address[strings.LastIndexByte(address, '\\')+1:]
	return address[:strings.IndexAny(address+"@", "+@")]
}

// latinLetters writes in ASCII the letters that Unicode does not decompose.
var latinLetters = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "đ", "d", "ð", "d", "þ", "th",
	"ł", "l", "ı", "i", "ħ", "h", "ə", "e", "ŋ", "ng")

// Plain is a text in lower case and without accents, for comparing what people type with what others wrote.
// It keeps the marks that make another word, such as the vowels of Hindi. The page has the same in fold.js.
func Plain(text string) string {
	return latinLetters.Replace(strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Mn, r) && (r < 0x700 || r >= 0xfe00): // accents, Hebrew and Arabic vowels; variants
			return -1
		case r == 'ς':
			return 'σ'
		case r == '’':
			return '\''
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(text)))
}

// Propose makes an account's name of a display name: zoe.muller. It is empty if that has no Latin letters.
func Propose(displayName string) string {
	var words []string
	separates := func(r rune) bool { return unicode.IsSpace(r) || r == '.' || r == ',' || r == '@' }
	for word := range strings.FieldsFuncSeq(Plain(displayName), separates) {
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

// Next proposes a name in place of one that is taken: zoe2, then zoe3.
func Next(taken string) string {
	stem := strings.TrimRight(taken, "0123456789")
	n, err := strconv.ParseUint(taken[len(stem):], 10, 32)
	if err != nil {
		n = 1
	}
	number := strconv.FormatUint(n+1, 10)
	return cutName(stem, MaxLen-len(number)) + number
}

// MaxLen is the greatest length of a name.
const MaxLen = 32

func cutName(name string, most int) string {
	return strings.TrimRight(name[:min(len(name), most)], "._-")
}
