package markup

// Where a link in a text ends: where a reader thinks that it does. The page has the same in links.js.

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	withinWords = "–’·・" // titles have these marks: /wiki/Bose–Einstein
	notInHost   = ",;!'*|("
	trailing    = ".,;:!?'*|~"
	maxOpen     = 3 // brackets. Else each link of https://a/(https://a/(… would be read to the text's end
)

var (
	// host has no backslash, which browsers read as a slash.
	host = regexp.MustCompile(`^(?:[^/?#\\@]*@)?(?:\[[\da-fA-F:.]+\]|[\pL\pN][^/?#\\@:\[\]]*)(?::\d*)?(?:[/?#]|$)`)
	// In these scripts the sentence goes on without a space: Thai to Myanmar, Khmer, and those of China,
	// Japan and Korea.
	unspacedScript = regexp.MustCompile(
		`[\x{e00}-\x{109f}\x{1100}-\x{11ff}\x{1780}-\x{17ff}\x{3000}-\x{9fff}\x{ac00}-\x{d7ff}\x{f900}-\x{faff}\x{ff00}-\x{ffef}\x{20000}-\x{3ffff}]`,
	)
	// They belong to the link where they begin a part of it: /wiki/東京, ?q=東京. No word begins with を.
	beginsPart = regexp.MustCompile(`(?:[/=#_+:-]|_\(|(?:^|/)www\.)[^を]$`)
)

// scheme is the length of the http:// or https:// that s begins with, or 0.
func scheme(s string) int {
	for _, prefix := range [...]string{"http://", "https://"} {
		if hasPrefix(s, prefix) {
			return len(prefix)
		}
	}
	return 0
}

// isLink checks the url of [text](url).
func isLink(url string) bool {
	ends := func(r rune) bool { return endsLink(r) && !strings.ContainsRune(withinWords, r) }
	return !strings.ContainsFunc(url, ends) && host.MatchString(url[max(scheme(url), len("mailto:")):])
}

// endsLink is true of all invisible characters, so a link leads where it says. Beyond ASCII, all punctuation and
// symbols end it.
func endsLink(r rune) bool {
	if r < utf8.RuneSelf {
		return r <= ' ' || r == 0x7f || isOneOf(byte(r), "<>\"`")
	}
	return !isWordCharacter(r)
}

func isWordCharacter(r rune) bool { return unicode.In(r, unicode.L, unicode.M, unicode.N) }

func isLetterOrNumber(r rune) bool { return unicode.In(r, unicode.L, unicode.N) }

// linkAt gives the link that s begins with, or "" if that is no address. s begins with http://, https:// or www.
func linkAt(s string) string {
	start := max(scheme(s), len("www."))
	address := strings.TrimRight(s[start:linkEnd(s, start)], trailing)
	if !host.MatchString(address) {
		return ""
	}
	return s[:start+len(address)]
}

// linkEnd finds the first character that cannot belong to the link whose host begins at s[start].
func linkEnd(s string, start int) int {
	var open []int // where the brackets stand that are still open
	end := start
	inHost := true
	unspaced := false // this part of the link has a letter of an unspacedScript
	for end < len(s) {
		r, size := utf8.DecodeRuneInString(s[end:])
		endsHost := inHost && strings.ContainsRune("/?#", r)
		badHost := endsHost && !host.MatchString(s[start:end])
		if badHost || separates(s[:end], r, s[end+size:], inHost) {
			break
		}
		turnsUnspaced := !unspaced && isUnspaced(r)
		if turnsUnspaced && !beginsPart.MatchString(s[max(end-5, 0):end+size]) {
			break // the sentence goes on
		}
		var fits bool
		if open, fits = brackets(open, s, end); !fits {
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

// separates reports whether r stands between a link and what follows it, which may be the next link of a list.
func separates(before string, r rune, after string, inHost bool) bool {
	switch {
	case endsLink(r):
		return !joinsWords(before, r, after)
	case inHost && strings.ContainsRune(notInHost, r):
		return true
	}
	return strings.ContainsRune(",;|", r) && (hasPrefix(after, "http:") || hasPrefix(after, "https:"))
}

func isUnspaced(r rune) bool {
	return r >= utf8.RuneSelf && isLetterOrNumber(r) && unspacedScript.MatchString(string(r))
}

// brackets updates the places of the open brackets by s[at], and says whether the link can go on.
func brackets(open []int, s string, at int) ([]int, bool) {
	if isOneOf(s[at], "([{") {
		return append(open, at), len(open) < maxOpen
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

// joinsWords looks only at letters that are one unit of UTF-16, as the page does.
func joinsWords(before string, mark rune, after string) bool {
	a, _ := utf8.DecodeLastRuneInString(before)
	b, _ := utf8.DecodeRuneInString(after)
	return strings.ContainsRune(withinWords, mark) && isLetterOrNumber(a) && isLetterOrNumber(b) && max(a, b) <= 0xffff
}
