package markup

// This file finds the end of a link in a text, aiming to match where a human reader would expect it to end. The web app
// implements the same rules in links.js.

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	inWordPunctuation   = "–’·・" // allowed between letters, as in /wiki/Bose–Einstein
	invalidInHost       = ",;!'*|("
	trailingPunctuation = ".,;:!?'*|~"
	// maxOpenBrackets limits bracket nesting. Without it, each link in https://a/(https://a/(… would be scanned to the
	// end of the text. Kibana's links nest about ten deep.
	maxOpenBrackets = 32
)

var (
	// hostPattern matches the authority of a URL. It rejects backslashes, which browsers treat as slashes.
	hostPattern = regexp.MustCompile(`^(?:[^/?#\\@]*@)?(?:\[[\da-fA-F:.]+\]|[\pL\pN][^/?#\\@:\[\]]*)(?::\d*)?(?:[/?#]|$)`)
	// unspacedScript matches the scripts in which a sentence can continue after a link without a space: Thai to
	// Myanmar, Khmer, Chinese, Japanese and Korean.
	unspacedScript = regexp.MustCompile(
		`[\x{e00}-\x{109f}\x{1100}-\x{11ff}\x{1780}-\x{17ff}\x{3000}-\x{9fff}\x{ac00}-\x{d7ff}\x{f900}-\x{faff}\x{ff00}-\x{ffef}\x{20000}-\x{3ffff}]`,
	)
	// startsURLPart matches a character at the start of a URL component, where a letter of an unspaced script belongs
	// to the link: /wiki/東京, ?q=東京. The exception is を, which never starts a word.
	startsURLPart = regexp.MustCompile(`(?:[/=#_+:-]|_\(|(?:^|/)www\.)[^を]$`)
)

// schemeLen returns the length of the http:// or https:// prefix of s, or 0.
func schemeLen(s string) int {
	for _, prefix := range [...]string{"http://", "https://"} {
		if hasPrefix(s, prefix) {
			return len(prefix)
		}
	}
	return 0
}

// isLink reports whether url is a valid target for [text](url).
func isLink(url string) bool {
	ends := func(r rune) bool { return endsLink(r) && !strings.ContainsRune(inWordPunctuation, r) }
	return !strings.ContainsFunc(url, ends) && hostPattern.MatchString(url[max(schemeLen(url), len("mailto:")):])
}

// endsLink reports whether r terminates a link. All invisible characters do, so that a link leads where it appears to.
// So do all non-ASCII punctuation and symbols.
func endsLink(r rune) bool {
	if r < utf8.RuneSelf {
		return r <= ' ' || r == 0x7f || isOneOf(byte(r), "<>\"`")
	}
	return !isWordCharacter(r)
}

func isWordCharacter(r rune) bool { return unicode.In(r, unicode.L, unicode.M, unicode.N) }

func isLetterOrNumber(r rune) bool { return unicode.In(r, unicode.L, unicode.N) }

// linkAt returns the link at the start of s, or "" if it is not a valid URL. s must start with http://, https:// or
// www.
func linkAt(s string) string {
	start := max(schemeLen(s), len("www."))
	address := strings.TrimRight(s[start:linkEnd(s, start)], trailingPunctuation)
	if !hostPattern.MatchString(address) {
		return ""
	}
	return s[:start+len(address)]
}

// linkEnd returns the index of the first character that is not part of the link whose host starts at s[start].
func linkEnd(s string, start int) int {
	var open []int // indexes of the unclosed brackets
	end := start
	inHost := true
	unspaced := false // the current URL component has a letter of an unspaced script
	for end < len(s) {
		r, size := utf8.DecodeRuneInString(s[end:])
		endsHost := inHost && strings.ContainsRune("/?#", r)
		badHost := endsHost && !hostPattern.MatchString(s[start:end])
		if badHost || separatesLink(s[:end], r, s[end+size:], inHost) {
			break
		}
		turnsUnspaced := !unspaced && isUnspaced(r)
		if turnsUnspaced && !startsURLPart.MatchString(s[max(end-5, 0):end+size]) {
			break // the sentence continues here
		}
		var fits bool
		if open, fits = trackBrackets(open, s, end); !fits {
			break
		}
		inHost = inHost && !endsHost
		unspaced = (unspaced || turnsUnspaced) && !strings.ContainsRune("/?&#", r)
		end += size
	}
	if len(open) > 0 { // a bracket that the link does not close belongs to the sentence
		return open[0]
	}
	return end
}

// separatesLink reports whether r separates a link from the text after it, which may be the next link in a list.
func separatesLink(before string, r rune, after string, inHost bool) bool {
	switch {
	case endsLink(r):
		return !joinsWords(before, r, after)
	case inHost && strings.ContainsRune(invalidInHost, r):
		return true
	}
	return strings.ContainsRune(",;|", r) && (hasPrefix(after, "http:") || hasPrefix(after, "https:"))
}

func isUnspaced(r rune) bool {
	return r >= utf8.RuneSelf && isLetterOrNumber(r) && unspacedScript.MatchString(string(r))
}

// trackBrackets updates the indexes of the unclosed brackets for the character s[at], and reports whether the link can
// continue.
func trackBrackets(open []int, s string, at int) ([]int, bool) {
	if isOneOf(s[at], "([{") {
		return append(open, at), len(open) < maxOpenBrackets
	}
	kind := strings.IndexByte(")]}", s[at])
	if kind < 0 {
		return open, true
	}
	if len(open) == 0 || s[open[len(open)-1]] != "([{"[kind] {
		return open, false
	}
	return open[:len(open)-1], true
}

// joinsWords reports whether mark is in-word punctuation between two letters or digits. Like the web app, it considers
// only characters that are a single UTF-16 code unit.
func joinsWords(before string, mark rune, after string) bool {
	a, _ := utf8.DecodeLastRuneInString(before)
	b, _ := utf8.DecodeRuneInString(after)
	return strings.ContainsRune(inWordPunctuation, mark) && isLetterOrNumber(a) && isLetterOrNumber(b) && max(a, b) <= 0xffff
}
