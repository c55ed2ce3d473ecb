// Package textscan finds the mentions, code spans and links in a message. The chat depends on the result, so any change
// needs a new feature level. For that reason, it uses only ASCII and the fixed ranges of package chars. The web app
// (markup.js) and the terminal client (package markup) highlight exactly the same names.
package textscan

import (
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
)

// Syntax selects the rules that later feature levels added.
type Syntax struct {
	SkipsCode  bool // an @ in code or in a link is not a mention
	WholeWords bool // a name that is only the start of a longer word is not a mention
}

// Mentions iterates over the names that follow '@' in a body, and their offsets. Trailing punctuation may belong to the
// name or to the sentence, so it yields both forms.
func Mentions(body string, syntax Syntax) func(yield func(int, string) bool) {
	return func(yield func(int, string) bool) {
		for at, last := 0, strings.LastIndexByte(body, '@'); at <= last; {
			end := at + MentionLength(body, at)
			if end == at {
				at += max(CodeOrLinkLength(body, at, syntax), 1)
				continue
			}
			name := body[at+1 : end]
			short := strings.TrimRight(name, ".-_")
			isName := short != "" && (!syntax.WholeWords || !ContinuesWord(body[end:]))
			if isName && (!yield(at+1, name) || (short != name && !yield(at+1, short))) {
				return
			}
			at = end
		}
	}
}

// ContinuesWord reports whether text begins with a Latin letter, an accent or a digit. A name directly before such a
// character is not a mention: @João does not mention Jo. Letters of other scripts end a name, as in @aikoさん.
func ContinuesWord(text string) bool {
	r, _ := utf8.DecodeRuneInString(text)
	return (r < utf8.RuneSelf && chars.IsAlphanumeric(byte(r))) || chars.IsLatin(r)
}

// MentionLength returns the length of the @ and the name that begin at text[at], or 0.
func MentionLength(text string, at int) int {
	if text[at] != '@' || (at > 0 && chars.IsAlphanumeric(text[at-1])) {
		return 0
	}
	end := at + 1
	for end < len(text) && (chars.IsAlphanumeric(text[end]) || chars.OneOf(text[end], ".-_")) {
		end++
	}
	return end - at
}

// CodeOrLinkLength returns the length of the code span or link that starts at body[at], or 0. Mentions inside it are
// ignored.
func CodeOrLinkLength(body string, at int, syntax Syntax) int {
	rest := body[at:]
	before := byte(' ')
	if at > 0 {
		before = body[at-1]
	}
	switch {
	case !syntax.SkipsCode:
	case rest[0] == '`':
		return codeLength(rest)
	case rest[0] == '[':
		return labelledLinkLength(rest)
	case chars.IsAlphanumeric(before):
	case PrefixLength(rest, "http://", "https://") > 0, PrefixLength(rest, "www.") > 0 && !chars.OneOf(before, "./-"):
		return URLLength(rest)
	}
	return 0
}

// codeLength returns the length of the code span at the start of s. One or two backticks must be closed by the next run
// on the same line, which must be equally long. Three or more are closed by three or more anywhere. Unclosed backticks
// are literal.
func codeLength(s string) int {
	backticks := func(at int) int { return len(s) - at - len(strings.TrimLeft(s[at:], "`")) }
	opening := backticks(0)
	if opening >= 3 {
		if code := strings.Index(s[opening:], "```"); code >= 0 {
			return opening + code + backticks(opening+code)
		}
	} else if code := strings.IndexAny(s[opening:], "`\n"); code >= 0 && backticks(opening+code) == opening {
		return opening + code + opening
	}
	return opening
}

// labelledLinkLength returns the length of the [text](url) at the start of s, or 0. The URL may contain one level of
// parentheses.
func labelledLinkLength(s string) int {
	end := 1 + strings.IndexAny(s[1:], "[]\n")
	if end < 2 || !strings.HasPrefix(s[end:], "](") {
		return 0
	}
	scheme := PrefixLength(s[end+2:], "http://", "https://", "mailto:")
	start := end + 2 + scheme
	nested := false
	for at := start; scheme > 0 && at < len(s) && s[at] > ' '; at++ {
		switch {
		case s[at] == '(' && nested, s[at] == ')' && at == start:
			return 0
		case s[at] == ')' && !nested:
			return at + 1
		case s[at] == '(', s[at] == ')':
			nested = !nested
		}
	}
	return 0
}

// URLLength returns the length of the URL at the start of s, including trailing punctuation. The URL ends before an '@'
// that follows a non-ASCII character, because Chinese and Japanese put no space after a URL.
func URLLength(s string) int {
	n := 1
	for n < len(s) && s[n] > ' ' && !chars.OneOf(s[n], "<>\"`") {
		if s[n] == '@' && s[n-1] >= 0x80 {
			break
		}
		n++
	}
	return n
}

// PrefixLength returns the length of the prefix that s starts with, ignoring case, or 0. Each prefix must be in lower
// case and start with a letter.
func PrefixLength(s string, prefixes ...string) int {
	for _, prefix := range prefixes {
		if len(s) >= len(prefix) && s[0]|0x20 == prefix[0] && chars.Fold(s[:len(prefix)]) == prefix {
			return len(prefix)
		}
	}
	return 0
}
