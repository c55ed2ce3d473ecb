package slack

// Slack shows plain_text as it is. Parley's syntax has no escape character, so in a new message, the words that would be
// formatted become inline code. Imports keep their original characters.

import (
	"regexp"
	"slices"
	"strings"

	"parley/internal/text/markup"
)

var (
	wordOrReference = regexp.MustCompile(`<(?:[@#!]|https?:|mailto:)[^<>*\n]*>|[^\s<]+`)
	// lineMarker matches the start of a quote or heading.
	lineMarker = regexp.MustCompile(`^(>+|(?:&gt;)+|##?\B) ?`)
	linkTarget = regexp.MustCompile(`(?i)\]\((https?:|mailto:)`)
)

// plainText converts the content of a plain_text object.
func (n Names) plainText(text string) string { return markLiteral(n.withoutFormatting(unescape(text))) }

// plainLink converts a link whose label is plain text.
func (n Names) plainLink(label, url string) string {
	url = strings.TrimSpace(unescape(url))
	if isWebURL(url) && !strings.ContainsAny(label, "[]") { // clients don't format a link's label
		return formatLink(markLiteral(unescape(label)), url)
	}
	return formatLink(n.plainText(oneLine(label)), url)
}

// withoutFormatting changes text so that clients find no styles, code, labelled links, quotes or headings in it.
func (n Names) withoutFormatting(text string) string {
	if !n.isNewMessage {
		return text
	}
	_, text, unconverted := n.spend(text)
	text = linkTarget.ReplaceAllString(text, "] ($1")
	lines := strings.Split(strings.ReplaceAll(text, "`", "ˋ"), "\n") // code can't contain a backtick
	for i, line := range lines {
		if hasStyle(line) {
			line = wordOrReference.ReplaceAllStringFunc(line, styleMarkersAsCode)
		}
		lines[i] = lineMarker.ReplaceAllString(line, "`$1` ")
	}
	return strings.Join(lines, "\n") + unconverted
}

func hasStyle(line string) bool {
	return strings.ContainsAny(line, "*_~") &&
		slices.ContainsFunc(markup.Parse(line)[0].Spans, func(s markup.Span) bool { return s.Style != 0 })
}

func styleMarkersAsCode(word string) string {
	if !strings.ContainsAny(word, "*_~") || word[0] == '<' || isWebURL(word) || emojiNames.FindString(word) == word {
		return word
	}
	return "`" + word + "`"
}
