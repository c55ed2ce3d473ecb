package keyword

import (
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/textscan"
)

// Only the words that a reader sees can match a keyword. This file removes the rest of a message: URLs, the targets of
// labelled links, and the lines that clients replace with attachments or a poll's buttons.

// urlToken replaces a URL. It is empty, so no keyword matches it or spans it.
const urlToken = string(rune(tokenStart))

// styleRemover removes the tokens that delimit styles and code.
var styleRemover = strings.NewReplacer("\x00*", "", "\x00_", "", "\x00~", "", "\x00`", "")

// Key returns the form in which a keyword is indexed. Keywords with the same key match the same messages. The key is
// empty if the keyword can never match, because it is invisible or contains a URL.
func Key(word string) string {
	var t tokens
	t.addMarkup(word, false)
	key := strings.TrimSuffix(strings.TrimPrefix(string(t), "\x00 "), "\x00 ")
	if strings.Contains(key+urlToken, urlToken+urlToken) {
		return ""
	}
	return key
}

// visibleReadings returns the tokens of a message body. If some of them may delimit a style, it adds a reading without
// those, so that "on call" matches "*on* call" and "snake_case" still matches itself.
func visibleReadings(body string) []string {
	t := make(tokens, 0, 2*len(body))
	t.addMarkup(withoutHiddenLines(body), false)
	text := string(t)
	if !strings.ContainsAny(text, "*_~`") {
		return []string{text}
	}
	return []string{text, styleRemover.Replace(text)}
}

// withoutHiddenLines removes the last lines of a body if they name attachments or explain how to vote in a poll.
func withoutHiddenLines(body string) string {
	for {
		start := strings.LastIndexByte(body, '\n') + 1
		line := body[start:]
		isFile := strings.HasPrefix(line, "[file: ") && strings.HasSuffix(line, "]")
		isPollHelp := strings.HasPrefix(body, "Poll: ") && strings.HasPrefix(line, "To vote, react with ")
		if !isFile && !isPollHelp {
			return body
		}
		body = body[:max(start-1, 0)]
	}
}

// addMarkup appends the visible parts of a text. isLiteral is set for code and link labels, which cannot contain other
// elements.
func (t *tokens) addMarkup(text string, isLiteral bool) {
	emojiEnd := 0
	for at := 0; at < len(text); {
		n := 0
		switch c := text[at]; {
		case c|0x20 == 'h', c|0x20 == 'w':
			if n = urlLength(text, at); n > 0 {
				*t = append(*t, tokenStart)
			}
		case isLiteral:
		case c == '`', c == '[':
			n = textscan.CodeOrLinkLength(text, at, textscan.Syntax{SkipsCode: true})
			shown := text[at : at+n]
			if c == '[' && n > 0 {
				shown, _, _ = strings.Cut(shown[1:], "]")
			}
			t.addMarkup(shown, true)
		case c == ':' && (at == emojiEnd || !isNextToEmojiName(text[at-1])):
			// An emoji's name is one token, so :fire: matches only the keyword ":fire:".
			if n = emojiNameLength(text[at:]); n > 0 {
				*t = append(append(*t, tokenStart), []rune(text[at:at+n])...)
				emojiEnd = at + n
			}
		}
		if n == 0 {
			var r rune
			r, n = utf8.DecodeRuneInString(text[at:])
			t.add(r)
		}
		at += n
	}
}

func isNextToEmojiName(c byte) bool { return c == ':' || chars.IsAlphanumeric(c) }

// emojiNameLength returns the length of the :name: at the start of a text, or 0.
func emojiNameLength(text string) int {
	rest := strings.TrimLeft(text[1:], "abcdefghijklmnopqrstuvwxyz0123456789_+'-")
	rest, isClosed := strings.CutPrefix(rest, ":")
	n := len(text) - len(rest)
	if !isClosed || n == len("::") || (rest != "" && chars.IsAlphanumeric(rest[0])) {
		return 0
	}
	return n
}

// urlLength returns the length of the URL that starts at text[at], or 0. Unlike textscan.URLLength, it ends the URL
// where a script without spaces follows a word or a space-like character follows anything, because clients show the rest
// as text.
func urlLength(text string, at int) int {
	before := byte(' ')
	if at > 0 {
		before = text[at-1]
	}
	rest := text[at:]
	isWeb := textscan.PrefixLength(rest, "www.") > 0 && !chars.OneOf(before, "./-")
	if chars.IsAlphanumeric(before) || (!isWeb && textscan.PrefixLength(rest, "http://", "https://") == 0) {
		return 0
	}
	for i, r := range rest {
		changesScript := r >= utf8.RuneSelf && !isInWord(r) && chars.IsAlphanumeric(rest[i-1])
		isBreak := chars.IsSpace(r) || strings.ContainsRune("<>\"`、。，！？（）「」", r)
		if r < ' ' || isBreak || changesScript {
			return i
		}
	}
	return len(rest)
}
