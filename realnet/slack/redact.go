package slack

import (
	"regexp"
	"strings"
)

const tokenRest = `[A-Za-z0-9%-]+(?:[._]+[A-Za-z0-9%-]+)*`

var (
	// The links to files in an export end in ?t=xoxe-…, which opens all files of the workspace.
	tokenParameter = regexp.MustCompile(`(?:\?|&amp;|&)(?:t|token)=xox[a-z][.-]` + tokenRest + `(?:&amp;|&)?`)
	fileParameter  = regexp.MustCompile(`(files\.slack\.com/[^\s?]*)\?t=` + tokenRest + `(?:&amp;|&)?`)
	// Real tokens have a number behind their kind, unlike the xoxb-your-token of manuals.
	bareToken = regexp.MustCompile(`xox(?:e[.-]|[abcprs]-\d|d-)` + tokenRest)
)

// Redact removes Slack's tokens from a text. A link loses the parameter, and any other token becomes REDACTED.
func Redact(text string) string {
	if strings.Contains(text, "xox") {
		text = tokenParameter.ReplaceAllStringFunc(text, func(parameter string) string {
			if hasNext(parameter) {
				return parameter[:1]
			}
			return ""
		})
	}
	if strings.Contains(text, "files.slack.com/") {
		text = fileParameter.ReplaceAllStringFunc(text, func(link string) string {
			if path, _, _ := strings.Cut(link, "?"); !hasNext(link) {
				return path
			}
			return link[:strings.IndexByte(link, '?')+1]
		})
	}
	if strings.Contains(text, "xox") {
		text = bareToken.ReplaceAllLiteralString(text, "REDACTED")
	}
	return text
}

// hasNext says whether another parameter follows the one that has matched.
func hasNext(match string) bool {
	return strings.HasSuffix(match, "&") || strings.HasSuffix(match, "&amp;")
}
