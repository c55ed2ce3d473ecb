package slack

import (
	"regexp"
	"strings"
)

const tokenRest = `[A-Za-z0-9%-]+(?:[._]+[A-Za-z0-9%-]+)*`

var (
	// File links in a Slack export end in ?t=xoxe-…, a token that grants access to all of the workspace's files.
	tokenParameter = regexp.MustCompile(`(?:\?|&amp;|&)(?:t|token)=xox[a-z][.-]` + tokenRest + `(?:&amp;|&)?`)
	fileParameter  = regexp.MustCompile(`files\.slack\.com/[^\s?]*\?t=` + tokenRest + `(?:&amp;|&)?`)
	// Real tokens have a digit after their type prefix, unlike placeholders such as xoxb-your-token.
	bareToken = regexp.MustCompile(`xox(?:e[.-]|[abcprs]-\d|d-)` + tokenRest)
)

// Redact removes Slack tokens from text. It deletes token parameters from links, and replaces any other token with
// REDACTED.
func Redact(text string) string {
	if !strings.Contains(text, "xox") && !strings.Contains(text, "files.slack.com/") {
		return text
	}
	text = tokenParameter.ReplaceAllStringFunc(text, withoutParameter)
	text = fileParameter.ReplaceAllStringFunc(text, func(link string) string {
		query := strings.IndexByte(link, '?')
		return link[:query] + withoutParameter(link[query:])
	})
	return bareToken.ReplaceAllLiteralString(text, "REDACTED")
}

// withoutParameter returns the replacement for a matched query parameter and its surrounding separators. It keeps the
// leading separator only if another parameter follows.
func withoutParameter(match string) string {
	if strings.HasSuffix(match, "&") || strings.HasSuffix(match, "&amp;") {
		return match[:1]
	}
	return ""
}
