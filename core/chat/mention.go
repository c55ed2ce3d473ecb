package chat

// This file parses mentions. Apply depends on the result, so any change needs a new feature level. For that reason, the
// parser uses only ASCII and the fixed ranges in characters.go. The web app (markup.js) and the terminal client
// (package markup) highlight exactly the same names.

import (
	"strings"
	"unicode/utf8"
)

// Mentions reports whether a body mentions an account name, under the rules of the newest feature level.
func Mentions(body, name string) bool { return mentionsAt(NewestLevel, body, name) }

func mentionsAt(level uint8, body, name string) bool {
	for other := range mentionedNames(body, level) {
		if fold(other) == fold(name) {
			return true
		}
	}
	return false
}

// mentionedNames iterates over the names that follow '@' in a body. Trailing punctuation may belong to the name or to
// the sentence, so it yields both forms. From feature level Teams on it skips code and links, and from Level9 on it
// skips a name that is the prefix of a longer word.
func mentionedNames(body string, level uint8) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		mentionOffsets(body, level)(func(_ int, name string) bool { return yield(name) })
	}
}

// mentionOffsets is like mentionedNames, but also yields the offset of each name.
func mentionOffsets(body string, level uint8) func(yield func(int, string) bool) {
	return func(yield func(int, string) bool) {
		for at, last := 0, strings.LastIndexByte(body, '@'); at <= last; {
			if body[at] != '@' || (at > 0 && alphanumeric(body[at-1])) {
				at += max(codeOrLinkLength(body, at, level), 1)
				continue
			}
			end := at + 1
			for end < len(body) && (alphanumeric(body[end]) || oneOf(body[end], ".-_")) {
				end++
			}
			name := body[at+1 : end]
			short := strings.TrimRight(name, ".-_")
			isName := short != "" && (level < levelWholeWordMentions || !ContinuesWord(body[end:]))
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
	return (r < utf8.RuneSelf && alphanumeric(byte(r))) || latinRunes.has(r)
}

// codeOrLinkLength returns the length of the code span or link that starts at body[at], or 0. Mentions inside it are
// ignored.
func codeOrLinkLength(body string, at int, level uint8) int {
	rest := body[at:]
	before := byte(' ')
	if at > 0 {
		before = body[at-1]
	}
	switch {
	case level < levelMentionsSkipCode:
	case rest[0] == '`':
		return codeLength(rest)
	case rest[0] == '[':
		return labelledLinkLength(rest)
	case alphanumeric(before):
	case prefixLength(rest, "http://", "https://") > 0, prefixLength(rest, "www.") > 0 && !oneOf(before, "./-"):
		return urlLength(rest)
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
	scheme := prefixLength(s[end+2:], "http://", "https://", "mailto:")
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

// urlLength returns the length of the URL at the start of s, including trailing punctuation. The URL ends before an '@'
// that follows a non-ASCII character, because Chinese and Japanese put no space after a URL.
func urlLength(s string) int {
	n := 1
	for n < len(s) && s[n] > ' ' && !oneOf(s[n], "<>\"`") {
		if s[n] == '@' && s[n-1] >= 0x80 {
			break
		}
		n++
	}
	return n
}

// prefixLength returns the length of the prefix that s starts with, ignoring case, or 0. Each prefix must be in lower
// case and start with a letter.
func prefixLength(s string, prefixes ...string) int {
	for _, prefix := range prefixes {
		if len(s) >= len(prefix) && s[0]|0x20 == prefix[0] && fold(s[:len(prefix)]) == prefix {
			return len(prefix)
		}
	}
	return 0
}

func oneOf(c byte, list string) bool { return strings.IndexByte(list, c) >= 0 }
