package slack

// This file converts Slack's mrkdwn to Parley's text. Both use the same markup for styles, code and quotes. They differ
// in that mrkdwn puts references in angle brackets and escapes &, < and >. Brackets are parsed first and each part is
// unescaped only once, so &lt;@U1&gt; is not a mention.

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
)

var (
	escape   = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace
	unescape = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">").Replace
)

// Escape returns plain text in the form in which Slack passes it to programs, so that it contains no references.
func Escape(text string) string { return escape(text) }

// mrkdwn converts a mrkdwn text to Parley's text.
func (n Names) mrkdwn(text string) string {
	n, text, unconverted := n.spend(text)
	var out strings.Builder
	quoteFrom := -1 // output offset of a >>>, which quotes the rest of the text
	for done, at := 0, 0; ; {
		next := strings.IndexAny(text[at:], "<`&>")
		if next < 0 {
			out.WriteString(convertProse(text[done:], &out) + unescape(unconverted))
			break
		}
		at += next
		rest := text[at:]
		size := 0
		switch {
		case rest[0] == '`':
			size = codeLength(rest)
			out.WriteString(convertProse(text[done:at], &out) + n.convertCode(rest[:size]))
		case rest[0] == '<':
			var r reference
			if r, size = n.parseReference(rest); size > 0 {
				out.WriteString(convertProse(text[done:at], &out))
				r.writeTo(&out, rest[size:])
			}
		case quoteFrom < 0 && (at == 0 || text[at-1] == '\n'):
			if size = len(blockQuotePattern.FindString(rest)); size > 0 {
				out.WriteString(convertProse(text[done:at], &out))
				quoteFrom = out.Len()
			}
		}
		at += max(size, 1)
		if size > 0 {
			done = at
		}
	}
	if quoteFrom >= 0 {
		return out.String()[:quoteFrom] + quote(out.String()[quoteFrom:])
	}
	return out.String()
}

// convertMarkdown converts the mentions and labelled links in angle brackets, which Slack also recognises in Markdown. Code is
// left unchanged.
func (n Names) convertMarkdown(text string) string {
	n, text, unconverted := n.spend(text)
	var out strings.Builder
	for {
		at := strings.IndexAny(text, "<`")
		if at < 0 {
			return out.String() + text + unconverted
		}
		out.WriteString(text[:at])
		text = text[at:]
		size := 1
		if text[0] == '`' {
			size = codeLength(text)
		} else if r, length := n.parseReference(text); r.text != "" {
			text = text[length:]
			r.writeTo(&out, text)
			continue
		}
		out.WriteString(text[:size])
		text = text[size:]
	}
}

// convertCode converts a code span or block, including its backticks. The URLs of links in a span are placed after the span,
// where users can open them.
func (n Names) convertCode(text string) string {
	if strings.HasPrefix(text, "```") {
		return n.convertUnformatted(text)
	}
	var addresses strings.Builder
	text = n.replaceReferences(text, func(r reference) string {
		addresses.WriteString(r.urlSuffix())
		return cmp.Or(r.text, r.url)
	})
	return text + addresses.String()
}

// convertUnformatted converts text in which Parley doesn't render labelled links: a code block, or the label of a link.
func (n Names) convertUnformatted(text string) string {
	return n.replaceReferences(text, func(r reference) string { return cmp.Or(r.text, r.url) + r.urlSuffix() })
}

// ConvertReferences replaces the references in angle brackets with their names or labels, and converts nothing else.
func (n Names) ConvertReferences(text string) string { return n.convertUnformatted(text) }

// urlSuffix returns " (URL)", or "" if the label already shows the URL. That happens when Slack links text such as
// main.py automatically.
func (r reference) urlSuffix() string {
	label := removeLiteralMarks(r.text)
	url := removeLiteralMarks(r.url)
	_, rest, _ := strings.Cut(url, ":")
	if label == "" || url == "" || label == url || strings.Trim(label, "/") == strings.Trim(rest, "/") {
		return ""
	}
	return " (" + escapeLinkAddress(url) + ")"
}

func (n Names) replaceReferences(text string, replace func(reference) string) string {
	n, text, unconverted := n.spend(text)
	var out strings.Builder
	for {
		at := strings.IndexByte(text, '<')
		if at < 0 {
			return out.String() + unescape(text+unconverted)
		}
		r, size := n.parseReference(text[at:])
		if size == 0 {
			r.text = "<"
			size = 1
		}
		out.WriteString(unescape(text[:at]) + replace(r))
		text = text[at+size:]
	}
}

// codeLength returns the length of the code span or block at the start of s, according to Parley's rules. For unclosed
// backticks, which are literal text, it returns their number.
func codeLength(s string) int {
	backticks := func(at int) int { return len(s) - at - len(strings.TrimLeft(s[at:], "`")) }
	opening := backticks(0)
	if opening >= 3 {
		if code := strings.Index(s[opening:], "```"); code >= 0 {
			return opening + code + backticks(opening+code)
		}
	} else if code := strings.IndexAny(s[opening:], "`\n"); code >= 0 && backticks(opening+code) == opening {
		return opening + code + opening
	}
	return opening
}

var (
	blockQuotePattern = regexp.MustCompile(`^(?:&gt;&gt;&gt;|>>>) ?\n?`)
	nestedBullet      = regexp.MustCompile(`(\n +)[◦▪]\x{fe0e}? `)
	emojiNames        = regexp.MustCompile(`(?::[a-z\d_+-]+:)+`)
	emojiName         = regexp.MustCompile(`:[^:]+:(?::skin-tone-[2-6](?:-[2-6])?:)?`)
)

// convertProse converts text that is outside code and angle brackets. out holds the output that precedes it.
func convertProse(text string, out *strings.Builder) string {
	text = unescape(text)
	if strings.Contains(text, "◦") || strings.Contains(text, "▪") {
		text = nestedBullet.ReplaceAllString(text, "$1• ")
	}
	if strings.Count(text, ":") < 2 {
		return text
	}
	var result strings.Builder
	done := 0
	for _, match := range emojiNames.FindAllStringIndex(text, -1) {
		before := cmp.Or(text[:match[0]], out.String())
		after := text[match[1]:]
		result.WriteString(text[done:match[0]] + convertEmojiRun(before, text[match[0]:match[1]], after))
		done = match[1]
	}
	return result.String() + text[done:]
}

// convertEmojiRun converts a run of shortcodes. It keeps those such as :tada: that Parley renders as Slack does, and
// substitutes the emoji where Parley wouldn't render it: in thanks:pray:, and with two skin tones. It leaves
// job:warning:rate5m and std::thread::spawn unchanged.
func convertEmojiRun(before, names, after string) string {
	left := isAlphanumeric(lastRune(before))
	right := isAlphanumeric(firstRune(after))
	if (left && right) || lastRune(before) == ':' || firstRune(after) == ':' {
		return names
	}
	return emojiName.ReplaceAllStringFunc(names, func(name string) string {
		_, tones, _ := strings.Cut(name, "::skin-tone-")
		if !left && !right && !strings.Contains(tones, "-") {
			return name
		}
		if picture, ok := Emoji(name); ok && strings.Trim(name, ":0123456789") != "" {
			return picture
		}
		return name
	})
}

// reference is a parsed mrkdwn reference in angle brackets: a mention, channel, date or link.
type reference struct {
	text   string // a name including its @ or #, or a link's label
	url    string
	isName bool
}

var (
	slackID    = regexp.MustCompile(`^[\pL\pN][\pL\pM\pN._-]*$`)
	urlPattern = regexp.MustCompile(`^(?i:[a-z][a-z\d+.-]*://\S|(?:mailto|tel|sms):\S|www\.\S)`)
)

// parseReference parses the angle-bracket reference at the start of s and returns its length. The length is 0 if Slack
// wouldn't recognise it, because senders forget to escape text such as List<String>.
func (n Names) parseReference(s string) (r reference, size int) {
	end := 1 + strings.IndexAny(s[1:], "<>")
	if end < 2 || s[end] != '>' {
		return r, 0
	}
	target, label, labelled := strings.Cut(s[1:end], "|")
	target = unescape(strings.TrimSpace(target))
	label = unescape(label)
	name := func(sign string, find func(string) string, id string) reference {
		known := ""
		if find != nil {
			known = find(id)
		}
		return reference{text: sign + cmp.Or(known, strings.TrimPrefix(removeLiteralMarks(label), sign), id), isName: true}
	}
	command, argument, _ := strings.Cut(target, "^")
	switch {
	case strings.HasPrefix(target, "@") && slackID.MatchString(target[1:]):
		r = n.userReference(target[1:], name("@", n.User, target[1:]))
	case strings.HasPrefix(target, "#") && slackID.MatchString(target[1:]):
		r = name("#", n.Channel, target[1:])
	case target == "!here", target == "!channel", target == "!everyone":
		r = reference{text: "@" + target[1:], isName: true}
	case target == "!group": // Slack's former term for a private channel
		r = reference{text: "@channel", isName: true}
	case command == "!subteam":
		r = name("@", n.Group, argument)
	case command == "!date":
		parts := strings.SplitN(argument+"^^", "^", 4) // seconds, format, link
		r = reference{text: cmp.Or(label, formatDate(parts[0])), url: parts[2]}
	case urlPattern.MatchString(target) && !strings.Contains(target, "\n"):
		r = reference{text: label, url: target}
	case labelled && (target == "" || target[0] == '!'):
		r = reference{text: label}
	default:
		return r, 0
	}
	return r, end + 1
}

// userReference prevents a reference to an unknown user from mentioning a user group with the same name, by using a
// full-width ＠.
func (n Names) userReference(id string, r reference) reference {
	label := r.text[1:]
	isKnown := n.User != nil && n.User(id) != ""
	if !isKnown && label != id && n.IsGroup != nil &&
		n.IsGroup(strings.TrimRight(leadingName.FindString(label), "._-")) {
		r.text = "＠" + label
	}
	return r
}

var leadingName = regexp.MustCompile(`^[A-Za-z0-9._-]*`)

// formatDate formats a Unix timestamp in UTC, because the readers' time zones are unknown.
func formatDate(seconds string) string {
	n, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return seconds
	}
	return time.Unix(n, 0).UTC().Format("2006-01-02 15:04 UTC")
}

// writeTo writes the reference to out, adding spaces where a name or URL would otherwise merge with the adjacent text.
func (r reference) writeTo(out *strings.Builder, after string) {
	text := r.text
	if !r.isName {
		text = formatLink(r.text, r.url)
	}
	bare := r.url != "" && (text == escapeLinkAddress(r.url) || strings.HasPrefix(text, "www.")) && isWebURL(r.url)
	if (r.isName || bare) && isAlphanumeric(lastRune(out.String())) {
		out.WriteByte(' ')
	}
	out.WriteString(text)
	var runsOn bool
	switch {
	case bare:
		next := firstRune(strings.TrimLeft(after, ".,;:!?'*|~_"))
		runsOn = isWordCharacter(next) || strings.ContainsRune("/#=+-%@$\\", next) || next == '<'
	case r.isName && text[0] == '#':
		runsOn = isWordCharacter(firstRune(strings.TrimLeft(after, "._-")))
	case r.isName:
		runsOn = chat.ContinuesWord(strings.TrimLeft(after, "._-"))
	}
	if runsOn {
		out.WriteByte(' ')
	}
}

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

func isWebURL(url string) bool {
	return hasPrefixFold(url, "http://") || hasPrefixFold(url, "https://") || hasPrefixFold(url, "www.")
}

// formatLink formats a label and URL, either of which may be empty, as a Parley link. If Parley can't render the label
// as a link, the label is followed by the URL in parentheses.
func formatLink(label, url string) string {
	if url = strings.TrimSpace(url); url == "" {
		return label
	}
	label = oneLine(label)
	scheme, rest, _ := strings.Cut(url, ":")
	repeats := func(part string) bool { return removeLiteralMarks(label) == removeLiteralMarks(part) }
	switch {
	case isWebURL(url) && (label == "" || repeats(url)):
		return escapeLinkAddress(url)
	case label == "" && strings.EqualFold(scheme, "mailto"):
		return rest
	case label == "" || repeats(url):
		return cmp.Or(label, url)
	case repeats(rest), hasPrefixFold(label, "www.") && removeLiteralMarks("//"+label) == removeLiteralMarks(rest):
		// Slack linked the typed text automatically.
		return label
	case strings.ContainsAny(label, "[]") || (!isWebURL(url) && !strings.EqualFold(scheme, "mailto")):
		return label + " (" + escapeLinkAddress(url) + ")"
	case hasPrefixFold(url, "www."):
		url = "https://" + url
	}
	return "[" + label + "](" + escapeLinkAddress(url) + ")"
}

var balancedParentheses = regexp.MustCompile(`^(?:[^()]|\([^()]*\))*$`)

// escapeLinkAddress percent-encodes the characters at which Parley would end a link.
func escapeLinkAddress(url string) string {
	oddParentheses := strings.ContainsAny(url, "()") && !balancedParentheses.MatchString(url)
	var out strings.Builder
	for _, r := range removeLiteralMarks(url) {
		if isURLRune(r) && !(oddParentheses && (r == '(' || r == ')')) {
			out.WriteRune(r)
			continue
		}
		for _, b := range []byte(string(r)) {
			fmt.Fprintf(&out, "%%%02X", b)
		}
	}
	return out.String()
}

func isURLRune(r rune) bool {
	return (r > ' ' && r < 0x7f && !strings.ContainsRune("<>\"`", r)) || isWordCharacter(r)
}

// quote prefixes each line with a quote marker, except inside a code block, where the marker would be displayed.
func quote(text string) string {
	var out strings.Builder
	inCode := false
	for line := range strings.Lines(text) {
		if !inCode && !strings.HasPrefix(line, "```") && !strings.HasPrefix(line, "> ") {
			out.WriteString("> ")
		}
		out.WriteString(line)
		inCode = inCode != (strings.Count(line, "```")%2 == 1)
	}
	return out.String()
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// firstRune and lastRune return a space for an empty string.
func firstRune(s string) rune {
	r, _ := utf8.DecodeRuneInString(cmp.Or(s, " "))
	return r
}

func lastRune(s string) rune {
	r, _ := utf8.DecodeLastRuneInString(cmp.Or(s, " "))
	return r
}

func isWordCharacter(r rune) bool { return unicode.In(r, unicode.L, unicode.M, unicode.N) }
func isAlphanumeric(r rune) bool  { return r < utf8.RuneSelf && isWordCharacter(r) }
