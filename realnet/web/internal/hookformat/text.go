package hookformat

// This file turns other people's text into parts of a message. Parley's syntax has no escape character, but it shows
// code and link labels literally, and finds no mentions in them.

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"parley/core/chat"
	"parley/internal/text/markup"
	"parley/realnet/slack"
)

// Limits of a message's parts. Lengths are in bytes.
const (
	maxText  = 200  // a name, title or excerpt
	maxURL   = 1000 // a longer URL is omitted
	maxItems = 5    // commits or alerts
)

// These are the symbols that Slack attachments get for their colours.
const (
	red    = "🔴"
	yellow = "🟡"
	green  = "🟢"
)

var (
	// mayBeMarkup matches a word that could be part of a style, mention, room, emoji, link or table.
	mayBeMarkup = regexp.MustCompile(`(?i)[*_~@#|\[]|:.*:|://|www\.`)
	issueNumber = regexp.MustCompile(`^\(?#\d+[).,]*$`)
	// lineMarker matches a word that would start a quote or list.
	lineMarker  = regexp.MustCompile(`^(?:>|[-•]$|\d+\.$)`)
	htmlComment = regexp.MustCompile(`(?s)<!--.*?-->`)

	withoutBrackets = strings.NewReplacer("[", "(", "]", ")")
)

// oneLine shortens text to one line without Slack tokens, control characters or changes of writing direction.
func oneLine(text string) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return ' '
		}
		return r
	}, chat.TruncateText(strings.TrimSpace(text), 8*maxText))
	return chat.TruncateText(strings.Join(strings.Fields(slack.Redact(text)), " "), maxText)
}

// plain returns text as prose, in which each word that could be markup is formatted as code. The caller must separate
// it from other text with spaces.
func plain(text string) string {
	words := strings.Fields(strings.ReplaceAll(oneLine(text), "`", "'"))
	for i, word := range words {
		startsLine := i == 0 && lineMarker.MatchString(word)
		if startsLine || (mayBeMarkup.MatchString(word) && !issueNumber.MatchString(word)) {
			words[i] = "`" + word + "`"
		}
	}
	return strings.Join(words, " ")
}

// code returns text as inline code, or "" if it is blank.
func code(text string) string {
	if text = oneLine(text); text == "" {
		return ""
	}
	return "`" + strings.ReplaceAll(text, "`", "'") + "`"
}

// link returns a labelled link, or only the label if target isn't an HTTP or HTTPS URL that clients can display.
func link(label, target string) string {
	if u, err := url.Parse(target); err != nil || (u.Scheme != "http" && u.Scheme != "https") || len(escapeURL(target)) > maxURL {
		return plain(label)
	}
	text := fmt.Sprintf("[%s](%s)", cmp.Or(withoutBrackets.Replace(oneLine(label)), "link"), escapeURL(slack.Redact(target)))
	if spans := markup.Parse(text)[0].Spans; len(spans) != 1 || spans[0].Kind != markup.Label {
		return plain(label)
	}
	return text
}

// escapeURL percent-encodes the bytes that could end a link.
func escapeURL(target string) string {
	var escaped strings.Builder
	for _, c := range []byte(target) {
		if c <= ' ' || c > '~' || strings.IndexByte("()<>\"`|\\", c) >= 0 {
			fmt.Fprintf(&escaped, "%%%02X", c)
		} else {
			escaped.WriteByte(c)
		}
	}
	return escaped.String()
}

// excerpt quotes the start of a description or comment. It omits HTML comments, which templates use for instructions.
func excerpt(text string) string {
	if text = plain(htmlComment.ReplaceAllString(text, " ")); text == "" {
		return ""
	}
	return "> " + text
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return line
}

// andMore returns the last line of a list of which only the first items are shown, or "" if it is complete.
func andMore(total, shown int) string {
	if total <= shown {
		return ""
	}
	return fmt.Sprintf("and %d more", total-shown)
}

// words and lines join the parts that aren't empty.
func words(parts ...string) string { return join(" ", parts) }
func lines(parts ...string) string { return join("\n", parts) }

func join(separator string, parts []string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}
