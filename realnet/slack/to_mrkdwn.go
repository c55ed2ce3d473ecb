package slack

// This file converts Parley's text to mrkdwn, for exports. It recognises code, links and names by the same rules as
// mention parsing in package chat.

import (
	"regexp"
	"strings"
	"sync"

	"parley/core/chat"
)

var (
	labelledLink       = lazyPattern(`^\[([^\[\]\n]+)\]\(((?i:https?://|mailto:)(?:[^\x00- ()]|\([^\x00- ()]*\))+)\)`)
	urlStartPattern    = lazyPattern(`^(?i:https?://|www\.)[\pL\pN\[]`)
	accountNamePattern = lazyPattern(`^@[A-Za-z0-9][A-Za-z0-9._-]*`)
	roomNamePattern    = lazyPattern(`^#[\pL\pN][\pL\pM\pN._-]*`)
	// Slack uses a single marker character for each style. These patterns capture the preceding character, the styled
	// words and the following character.
	doubleBold          = lazyPattern(`(^|[\s("'_~>])\*\*([^\s*](?:[^*\n]*[^\s*])?)\*\*($|[^\pL\pN*])`)
	doubleStrikethrough = lazyPattern(`(^|[\s("'_*>])~~([^\s~](?:[^~\n]*[^\s~])?)~~($|[^\pL\pN~])`)
)

// Mrkdwn converts Parley's text to Slack's mrkdwn. userID and channelID receive a name as it was typed, and return its
// Slack ID or "". Either may be nil. Use IDs.Mrkdwn to also convert mentions of user groups.
func Mrkdwn(text string, userID, channelID func(name string) string) string {
	return IDs{User: userID, Channel: channelID}.Mrkdwn(text)
}

// IDs is the inverse of Names. Each function receives a name as it was typed, without the @ or #, and returns its Slack
// ID or "". Any of them may be nil.
type IDs struct {
	User, Channel, Group func(name string) string
}

// Mrkdwn converts Parley's text to Slack's mrkdwn. Names without an ID are left unchanged.
func (ids IDs) Mrkdwn(text string) string {
	var out strings.Builder
	done := 0
	for at := 0; at < len(text); {
		converted, size := ids.convertToken(text[at:], lastRune(text[:at]))
		if size == 0 {
			at++
			continue
		}
		out.WriteString(escape(collapseDoubleMarks(text[done:at])) + converted)
		at += size
		done = at
	}
	return out.String() + escape(collapseDoubleMarks(text[done:]))
}

func collapseDoubleMarks(text string) string {
	for range 2 { // two passes, because adjacent matches share the character between them
		if strings.Contains(text, "**") {
			text = doubleBold().ReplaceAllString(text, "$1*$2*$3")
		}
		if strings.Contains(text, "~~") {
			text = doubleStrikethrough().ReplaceAllString(text, "$1~$2~$3")
		}
	}
	return text
}

// convertToken converts the code, link or name at the start of s, and returns its length in s, or 0 if there is none.
func (ids IDs) convertToken(s string, before rune) (string, int) {
	switch {
	case s[0] == '`':
		code := s[:codeLength(s)]
		return escape(code), len(code)
	case s[0] == '[':
		if m := labelledLink().FindStringSubmatch(s); m != nil {
			return "<" + escapeURL(m[2]) + "|" + escape(m[1]) + ">", len(m[0])
		}
	case isAlphanumeric(before):
	case s[0] == '@':
		name := accountNamePattern().FindString(s)
		if chat.ContinuesWord(s[len(name):]) {
			return name, len(name)
		}
		if all := strings.ToLower(strings.TrimRight(name, "._-")); all == "@here" || all == "@channel" ||
			all == "@everyone" {
			return "<!" + all[1:] + ">", len(all)
		}
		if id, name := findID(name, ids.User); id != "" {
			return "<@" + id + ">", len(name)
		}
		if id, name := findID(name, ids.Group); id != "" {
			return "<!subteam^" + id + "|" + name + ">", len(name)
		}
		return name, len(name)
	case s[0] == '#' && before != '&' && before != '/':
		if id, name := findID(roomNamePattern().FindString(s), ids.Channel); id != "" {
			return "<#" + id + "|" + name[1:] + ">", len(name)
		}
	case hasPrefixFold(s, "http://"), hasPrefixFold(s, "https://"),
		hasPrefixFold(s, "www.") && !strings.ContainsRune("./-", before):
		// Consume everything up to the next delimiter. It contains no mentions, even after the link itself ends.
		whole := s[:addressLength(s)]
		switch url := leadingLink(whole); {
		case url == "":
			return escape(whole), len(whole)
		case hasPrefixFold(url, "www."):
			return "<https://" + escapeURL(url) + "|" + escape(url) + ">" + escape(whole[len(url):]), len(whole)
		default:
			return "<" + escapeURL(url) + ">" + escape(whole[len(url):]), len(whole)
		}
	}
	return "", 0
}

// addressLength returns the length of the URL at the start of s, including trailing punctuation.
func addressLength(s string) int {
	n := 1
	for n < len(s) && continuesAddress(s[n-1], s[n]) {
		n++
	}
	return n
}

// continuesAddress reports whether c continues a URL whose last byte so far is previous.
func continuesAddress(previous, c byte) bool {
	return c > ' ' && strings.IndexByte("<>\"`", c) < 0 && (c != '@' || previous < 0x80)
}

// findID looks up a name that includes its @ or #. Trailing punctuation may belong to the name or to the sentence, so
// it tries the name both with and without it.
func findID(typed string, find func(string) string) (id, name string) {
	if typed == "" || find == nil {
		return "", ""
	}
	if id := find(typed[1:]); id != "" {
		return id, typed
	}
	name = strings.TrimRight(typed, "._-")
	return find(name[1:]), name
}

// leadingLink returns the link at the start of s, without the punctuation of the surrounding sentence.
func leadingLink(s string) string {
	if !urlStartPattern().MatchString(s) {
		return ""
	}
	depth := 0
	end := strings.IndexFunc(s, func(r rune) bool {
		if strings.ContainsRune("([{", r) {
			depth++
		} else if strings.ContainsRune(")]}", r) {
			depth--
		}
		return depth < 0 || !isURLRune(r)
	})
	if end >= 0 {
		s = s[:end]
	}
	return strings.TrimRight(s, ".,;:!?'*|~_")
}

func escapeURL(url string) string { return escape(strings.ReplaceAll(url, "|", "%7C")) }

// lazyPattern compiles a regular expression on first use. Compiling patterns with Unicode classes during initialisation
// would slow the start of every command.
func lazyPattern(expr string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) })
}
