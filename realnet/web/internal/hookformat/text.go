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
	maxText      = 200  // a name, title or excerpt
	maxAlertText = 600  // an alert's labels or annotation, whose end often matters most
	maxURL       = 1000 // a longer URL is omitted
	maxItems     = 5    // commits, jobs or alerts
	maxNotes     = 8    // an alert's annotations and links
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
	lineMarker = regexp.MustCompile(`^(?:>|[-•]$|\d+\.$)`)
	// notOwnWords matches quotes in Markdown, HTML and GitLab's syntax, and HTML comments, which templates use for
	// instructions.
	notOwnWords = regexp.MustCompile(`(?ms)<!--.*?-->|<blockquote>.*?</blockquote>|^>>>\r?$.*?^>>>\r?$|^ {0,3}>[^\n]*`)

	withoutBrackets = strings.NewReplacer("[", "(", "]", ")")
)

// oneLine shortens text to one line without Slack tokens, control characters or changes of writing direction.
func oneLine(text string) string { return oneLineUpTo(text, maxText) }

func oneLineUpTo(text string, most int) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return ' '
		}
		return r
	}, chat.TruncateText(strings.TrimSpace(text), 8*most))
	return chat.TruncateText(strings.Join(strings.Fields(slack.Redact(text)), " "), most)
}

// plain returns text as prose, in which each word that could be markup is formatted as code. The caller must separate
// it from other text with spaces.
func plain(text string) string { return plainUpTo(text, maxText) }

func plainUpTo(text string, most int) string {
	words := strings.Fields(strings.ReplaceAll(oneLineUpTo(text, most), "`", "'"))
	for i, word := range words {
		startsLine := i == 0 && lineMarker.MatchString(word)
		if startsLine || (mayBeMarkup.MatchString(word) && !issueNumber.MatchString(word)) {
			words[i] = "`" + word + "`"
		}
	}
	return strings.Join(words, " ")
}

// code returns text as inline code, or "" if it is blank.
func code(text string) string { return codeUpTo(text, maxText) }

func codeUpTo(text string, most int) string {
	if text = oneLineUpTo(text, most); text == "" {
		return ""
	}
	return "`" + strings.ReplaceAll(text, "`", "'") + "`"
}

// link returns a labelled link, or only the label if target isn't an HTTP or HTTPS URL that clients can display.
func link(label, target string) string {
	if !isLinkable(target) {
		return plain(label)
	}
	text := fmt.Sprintf("[%s](%s)", cmp.Or(withoutBrackets.Replace(oneLine(label)), "link"), escapeURL(slack.Redact(target)))
	if spans := markup.Parse(text)[0].Spans; len(spans) != 1 || spans[0].Kind != markup.Label {
		return plain(label)
	}
	return text
}

func isLinkable(target string) bool {
	u, err := url.Parse(target)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && len(escapeURL(target)) <= maxURL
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

// excerpt quotes the start of what the author of a description or comment wrote.
func excerpt(markdown string) string {
	return quote(notOwnWords.ReplaceAllString(markdown, " "), maxText)
}

func quote(text string, most int) string {
	if text = plainUpTo(text, most); text == "" {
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

// prefixed returns text after a prefix, or "" if text is empty.
func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + " " + text
}

// words and lines join the parts that aren't empty.
func words(parts ...string) string { return join(" ", parts) }
func lines(parts ...string) string { return join("\n", parts) }

func join(separator string, parts []string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}
