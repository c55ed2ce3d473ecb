// Package pasted extracts an invite, an invite link or a server token from pasted text, where a mail or chat program
// may have wrapped it, quoted it, put it in brackets or embedded it in a sentence. It recognises only their syntax: the
// packages that generate them also validate and decode them.
//
// realnet/web/page/chat/invite.js does the same for the web app.
package pasted

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Token returns the first complete token in a text, as it was printed. If there is none, it returns the nearest thing
// to one, so that a parser can say what is wrong with it.
func Token(text string) string {
	token, _ := Find(text)
	return token
}

// State is how much of a token a text has.
type State int

// The states, from least to most.
const (
	Absent   State = iota
	Partial        // it begins like one
	Codeless       // an invite without a code, or one that is wrapped just before the code or before another key
	Complete       // nothing can follow
)

const (
	maxBytes  = 32 << 10 // of the text that is searched
	maxStarts = 100      // a mail may have other links
	keyChars  = 24       // of one server's key in an invite
)

var (
	start = regexp.MustCompile(`(?i)parleyd?://|https?://|parley\d-`)

	withCode  = regexp.MustCompile(`^(?:parleyd?://[^/#]+/?#[\w-]+\.|https?://[^/#]+/join(?:\?[^#]*)?#)[\w-]{22}`)
	resetLink = regexp.MustCompile( // or an email confirmation link, which has the same form
		`^(?:parley://[^/#]+/reset#[\w-]+\.|https?://[^/#]+/(?:reset|email)(?:\?[^#]*)?#)[\w.-]{1,32}?\.[\w-]{21}[AQgw]`,
	)
	withoutCode = regexp.MustCompile(`^(?:parley://[^/#]+/?#([\w-]+)|https?://[^/#]+/join)`)
	founder     = regexp.MustCompile(`^(parley\d-)([\w-]*)`)
	extent      = regexp.MustCompile("^[^#'\"`<()“”‘’«»]*(?:#[\\w.-]*)?") // up to where no token can go on

	// lineEnds unifies line ends, and removes what shells and quoted-printable mail put before them.
	lineEnds = strings.NewReplacer("\\\r\n", "\n", "\\\n", "\n", "=\r\n", "\n", "=\n", "\n", "\r\n", "\n", "\r", "\n")
	// escapes undoes what link scanners do to a URL.
	escapes = strings.NewReplacer("%3A", ":", "%3a", ":", "%2F", "/", "%2f", "/", "%23", "#", "%2C", ",", "%2c", ",")
)

// Find is Token, and says how much of a token it has found.
func Find(text string) (token string, s State) {
	text = lineEnds.Replace(text[:min(len(text), maxBytes)])
	if token, s = join(text).find(); s < Codeless {
		if unescaped, better := join(escapes.Replace(text)).find(); better > s {
			return unescaped, better
		}
	}
	return token, s
}

// joined is a text without its spaces, line ends and quote marks.
type joined struct {
	text string
	gaps map[int]string // what was removed, by offset in text
}

func join(text string) joined {
	var b strings.Builder
	gaps := map[int]string{}
	for _, r := range text {
		switch {
		case r == 0 || unicode.Is(unicode.Cf, r): // UTF-16 without a byte-order mark, soft hyphens, zero-width spaces
		case r == '>' || r == '|' || unicode.IsSpace(r):
			if gap := gaps[b.Len()]; len(gap) < 100 {
				gaps[b.Len()] = gap + string(r)
			}
		case r == '‑': // a hyphen that does not break
			b.WriteByte('-')
		default:
			b.WriteRune(r)
		}
	}
	return joined{b.String(), gaps}
}

func (j joined) find() (best string, s State) {
	best = j.text
	for _, at := range start.FindAllStringIndex(j.text, maxStarts) {
		rest := strings.ToLower(j.text[at[0]:at[1]]) + j.text[at[1]:] // phones begin a sentence with a capital
		if token, found := j.tokenAt(at[0], rest); found > s {
			best = token
			s = found
		}
	}
	return best, s
}

// tokenAt measures the token at the beginning of rest, which stands at an offset of the text.
func (j joined) tokenAt(offset int, rest string) (string, State) {
	if n := completeLen(rest); n > 0 && (n == len(rest) || j.gaps[offset+n] != "" || !isBase64(rest[n])) {
		return rest[:n], Complete
	}
	rest = extent.FindString(rest)
	// After a single line end the token may go on, and be damaged there.
	stops := func(n int) bool {
		gap := j.gaps[offset+n]
		if n == len(rest) {
			return true
		}
		mayGoOn := gap == "" || rest[n] == '#' || rest[n] == '.'
		return !mayGoOn && (gap[0] == '>' || strings.Count(gap, "\n") != 1)
	}
	for _, n := range slices.Backward(codelessLens(rest)) {
		if stops(n) || stops(len(rest)-len(strings.TrimLeft(rest[n:], ".,;!?]"))) {
			return rest[:n], Codeless
		}
	}
	return strings.TrimRight(rest, "."), Partial
}

// codelessLens lists the lengths at which the beginning of a text is an invite without a code: a link, or
// any number of keys.
func codelessLens(text string) (lens []int) {
	m := withoutCode.FindStringSubmatch(text)
	switch {
	case m == nil:
		return nil
	case m[1] == "":
		return []int{len(m[0])}
	}
	for n := len(m[0]) - len(m[1]) + keyChars; n <= len(m[0]); n += keyChars {
		lens = append(lens, n)
	}
	return lens
}

// completeLen is the length of the complete token with which a text begins, or 0.
func completeLen(text string) int {
	m := founder.FindStringSubmatch(text)
	if m == nil {
		return max(len(withCode.FindString(text)), len(resetLink.FindString(text)))
	}
	// A founder's token is JSON and 4 bytes of checksum, in base64.
	raw, _ := base64.RawURLEncoding.DecodeString(m[2]) // up to the error, if other text follows
	decoder := json.NewDecoder(bytes.NewReader(raw))
	if decoder.Decode(new(struct{})) != nil {
		return 0
	}
	if n := len(m[1]) + base64.RawURLEncoding.EncodedLen(int(decoder.InputOffset())+4); n <= len(m[0]) {
		return n
	}
	return 0
}

func isBase64(c byte) bool {
	isDigit := '0' <= c && c <= '9'
	isLetter := 'a' <= c|0x20 && c|0x20 <= 'z'
	return c == '-' || c == '_' || isDigit || isLetter
}
