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

// Token returns the first complete token in text, in its original form. If there is none, it returns the closest
// partial match, so that a parser can report what is wrong with it.
func Token(text string) string {
	token, _ := Find(text)
	return token
}

// State describes how complete the token in a text is.
type State int

// The states, from least to most complete.
const (
	Absent  State = iota
	Partial       // starts like a token but is incomplete
	// Codeless is an invite without a secret code, or one that was cut at a line break just before its code or a server
	// key.
	Codeless
	Complete // a whole token that no further text can extend
)

const (
	maxBytes      = 32 << 10 // only this much of the text is searched
	maxCandidates = 100      // limits the candidates, since an email may contain other links
	keyChars      = 24       // length of one server's key in an invite
)

var (
	tokenStart = regexp.MustCompile(`(?i)parleyd?://|https?://|parley\d-`)

	inviteWithCode = regexp.MustCompile(`^(?:parleyd?://[^/#]+/?#[\w-]+\.|https?://[^/#]+/join(?:\?[^#]*)?#)[\w-]{22}`)
	resetLink      = regexp.MustCompile( // also matches email confirmation links
		`^(?:parley://[^/#]+/reset#[\w-]+\.|https?://[^/#]+/(?:reset|email)(?:\?[^#]*)?#)[\w.-]{1,32}?\.[\w-]{21}[AQgw]`,
	)
	inviteWithoutCode = regexp.MustCompile(`^(?:parley://[^/#]+/?#([\w-]+)|https?://[^/#]+/join)`)
	founderToken      = regexp.MustCompile(`^(parley\d-)([\w-]*)`)
	// tokenChars matches up to the first character that can't be part of a token.
	tokenChars = regexp.MustCompile("^[^#'\"`<()“”‘’«»]*(?:#[\\w.-]*)?")

	// newlineNormaliser converts line endings to "\n" and removes the continuation characters that shells and
	// quoted-printable email put before them.
	newlineNormaliser = strings.NewReplacer("\\\r\n", "\n", "\\\n", "\n", "=\r\n", "\n", "=\n", "\n", "\r\n", "\n", "\r", "\n")
	// urlUnescaper reverses the percent-encoding that email link scanners apply to a URL.
	urlUnescaper = strings.NewReplacer("%3A", ":", "%3a", ":", "%2F", "/", "%2f", "/", "%23", "#", "%2C", ",", "%2c", ",")
)

// Find is like Token, but also returns how complete the token is.
func Find(text string) (token string, s State) {
	text = newlineNormaliser.Replace(text[:min(len(text), maxBytes)])
	if token, s = compact(text).findToken(); s < Codeless {
		if unescaped, better := compact(urlUnescaper.Replace(text)).findToken(); better > s {
			return unescaped, better
		}
	}
	return token, s
}

// compactText is a text from which whitespace and email quoting characters ('>' and '|') have been removed.
type compactText struct {
	text      string
	removedAt map[int]string // the removed characters, by offset in text
}

func compact(text string) compactText {
	var b strings.Builder
	gaps := map[int]string{}
	for _, r := range text {
		switch {
		case r == 0 || unicode.Is(unicode.Cf, r):
			// Drop NULs (from UTF-16 without a byte-order mark), soft hyphens and zero-width spaces.
		case r == '>' || r == '|' || unicode.IsSpace(r):
			if gap := gaps[b.Len()]; len(gap) < 100 {
				gaps[b.Len()] = gap + string(r)
			}
		case r == '‑': // non-breaking hyphen
			b.WriteByte('-')
		default:
			b.WriteRune(r)
		}
	}
	return compactText{b.String(), gaps}
}

func (j compactText) findToken() (best string, s State) {
	best = j.text
	for _, at := range tokenStart.FindAllStringIndex(j.text, maxCandidates) {
		rest := strings.ToLower(j.text[at[0]:at[1]]) + j.text[at[1]:] // phones capitalise the start of a sentence
		if token, found := j.tokenAt(at[0], rest); found > s {
			best = token
			s = found
		}
	}
	return best, s
}

// tokenAt extracts the token at the start of rest, which is the part of the text that begins at offset.
func (j compactText) tokenAt(offset int, rest string) (string, State) {
	if n := completeTokenLength(rest); n > 0 && (n == len(rest) || j.removedAt[offset+n] != "" || !isBase64(rest[n])) {
		return rest[:n], Complete
	}
	rest = tokenChars.FindString(rest)
	// stops reports whether the token clearly ends after n bytes. A single line break doesn't end it, because the token
	// may continue, with an error, on the next line.
	stops := func(n int) bool {
		gap := j.removedAt[offset+n]
		if n == len(rest) {
			return true
		}
		mayGoOn := gap == "" || rest[n] == '#' || rest[n] == '.'
		return !mayGoOn && (gap[0] == '>' || strings.Count(gap, "\n") != 1)
	}
	for _, n := range slices.Backward(inviteLengthsWithoutCode(rest)) {
		if stops(n) || stops(len(rest)-len(strings.TrimLeft(rest[n:], ".,;!?]"))) {
			return rest[:n], Codeless
		}
	}
	return strings.TrimRight(rest, "."), Partial
}

// inviteLengthsWithoutCode returns the lengths of all prefixes of text that form an invite without a code: either a
// link, or an invite with any number of keys.
func inviteLengthsWithoutCode(text string) (lens []int) {
	m := inviteWithoutCode.FindStringSubmatch(text)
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

// completeTokenLength returns the length of the complete token at the start of text, or 0 if there is none.
func completeTokenLength(text string) int {
	m := founderToken.FindStringSubmatch(text)
	if m == nil {
		return max(len(inviteWithCode.FindString(text)), len(resetLink.FindString(text)))
	}
	// A founder's token is the base64 encoding of JSON followed by a 4-byte checksum.
	raw, _ := base64.RawURLEncoding.DecodeString(m[2]) // if other text follows, this decodes up to the error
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
