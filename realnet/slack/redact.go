package slack

import (
	"regexp"
	"strings"
)

const tokenRest = `[A-Za-z0-9%-]+(?:[._]+[A-Za-z0-9%-]+)*`

var (
	// The links to files in an export end in ?t=xoxe-…, which opens all files of the workspace.
	tokenParameter = regexp.MustCompile(`(?:\?|&amp;|&)(?:t|token)=xox[a-z][.-]` + tokenRest + `(?:&amp;|&)?`)
	fileParameter  = regexp.MustCompile(`files\.slack\.com/[^\s?]*\?t=` + tokenRest + `(?:&amp;|&)?`)
	// Real tokens have a number behind their kind, unlike the xoxb-your-token of manuals.
	bareToken = regexp.MustCompile(`xox(?:e[.-]|[abcprs]-\d|d-)` + tokenRest)
)

// Redact removes Slack's tokens from a text. A link loses the parameter, and any other token becomes REDACTED.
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

// withoutParameter gives what is left of a parameter with the separators around it: the first, if another
// parameter follows.
func withoutParameter(match string) string {
	if strings.HasSuffix(match, "&") || strings.HasSuffix(match, "&amp;") {
		return match[:1]
	}
	return ""
}
