package slack

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

var statusDots = map[string]string{"good": "🟢", "green": "🟢", "warning": "🟡", "yellow": "🟡", "orange": "🟡",
	"danger": "🔴", "red": "🔴"}

// statusDot returns a coloured dot emoji for the colour of an attachment's bar, if the colour is red, yellow or green.
// It returns "" for other colours, which usually just reflect the sender's brand.
func statusDot(colour string) string {
	colour = strings.ToLower(strings.TrimSpace(colour))
	hex := strings.TrimPrefix(colour, "#")
	if len(hex) == 3 {
		hex = string([]byte{hex[0], hex[0], hex[1], hex[1], hex[2], hex[2]})
	}
	rgb, err := strconv.ParseUint(hex[:min(len(hex), 6)], 16, 24)
	if err != nil || (len(hex) != 6 && len(hex) != 8) {
		return statusDots[colour]
	}
	r := float64(rgb >> 16)
	g := float64(rgb >> 8 & 0xff)
	b := float64(rgb & 0xff)
	switch hue := math.Atan2(math.Sqrt(3)*(g-b), 2*r-g-b) * 180 / math.Pi; {
	case max(r, g, b)-min(r, g, b) < 48, hue < -25, hue > 170: // grey, purple or blue
		return ""
	case hue < 20:
		return statusDots["red"]
	case hue < 70:
		return statusDots["yellow"]
	}
	return statusDots["green"]
}

// isForwardedMessage reports whether an attachment is a forwarded message, or the quote that Slack shows below a link
// to a message. Such a quote must be kept, because the link stops working when the workspace is gone.
func isForwardedMessage(a node) bool {
	return a.flag("is_share") || a.flag("is_msg_unfurl") || a.flag("is_reply_unfurl") ||
		strings.Contains(a.text("from_url"), ".slack.com/archives/")
}

// isLinkPreview reports whether an attachment is a preview that Slack added for a link in text. Forwarded messages
// don't count as previews.
func isLinkPreview(a node, text string) bool {
	if isForwardedMessage(a) {
		return false
	}
	title := a.text("title_link")
	return cmp.Or(a.text("from_url"), a.text("original_url"), a.text("app_unfurl_url"), a.text("service_name")) != "" ||
		// Search only the first 40,000 bytes, which is Slack's maximum text length.
		(title != "" && strings.Contains(text[:min(len(text), 40_000)], escape(title)))
}

// convertAttachment converts an attachment to text, with its parts in the order in which Slack displays them.
func (n Names) convertAttachment(a node) string {
	author := n.convertLink(cmp.Or(a.text("author_name"), a.text("author_subname")), a.text("author_link"))
	parts := []string{n.convertTitle(a.text("title"), a.text("title_link")), n.mrkdwn(a.text("text"))}
	for _, field := range a.list("fields") {
		parts = append(parts, n.convertField(field))
	}
	parts = append(parts, n.convertBlocks(a.list("blocks"), 0), formatLink("", unescape(a.text("image_url"))))
	body := joinLines(parts...)
	pretext := n.mrkdwn(a.text("pretext"))
	if body == "" {
		if body = n.mrkdwn(a.text("fallback")); body == pretext {
			body = ""
		}
	}
	if isForwardedMessage(a) {
		return joinLines(pretext,
			quote(joinLines(bold(n.convertUnformatted(cmp.Or(a.text("author_name"), a.text("author_subname")))), body)))
	}
	if dot := statusDot(a.text("color")); dot != "" && body == "" {
		body = dot // the message's text is outside the attachment
	} else if dot != "" {
		separator := " "
		if beginsBlock(body) {
			separator = "\n"
		}
		body = dot + separator + body
	}
	return joinLines(pretext, author, body, n.convertActions(a.list("actions")), n.mrkdwn(a.text("footer")))
}

// beginsBlock reports whether text starts with quote or list markup, which is recognised only at the start of a line.
func beginsBlock(text string) bool {
	first, _, _ := strings.Cut(strings.TrimLeft(text, " "), " ")
	beginsList := first == "-" || first == "*" || first == "•" || first == "1."
	return strings.HasPrefix(first, ">") || beginsList
}

func (n Names) convertLink(label, url string) string {
	return formatLink(n.convertUnformatted(label), unescape(url))
}

func (n Names) convertTitle(text, url string) string {
	label := n.convertUnformatted(text)
	switch {
	case strings.TrimSpace(url) == "":
		return bold(n.mrkdwn(text))
	case label == "":
		return n.convertLink("", url)
	case strings.ContainsAny(label, "[]"):
		// Square brackets, as in Alertmanager's [FIRING:1], can't appear in a link's label.
		return joinLines(bold(label), n.convertLink("", url))
	}
	return bold(n.convertLink(text, url))
}

func (n Names) convertField(f node) string {
	title := oneLine(n.convertUnformatted(f.text("title")))
	value := strings.TrimSpace(n.mrkdwn(cmp.Or(f.text("value"), f.text("text"))))
	if title != "" && value != "" && !strings.HasSuffix(title, ":") {
		title += ":"
	}
	if strings.Contains(value, "\n") || beginsBlock(value) {
		return joinLines(bold(title), value)
	}
	return joinNonBlank(" ", bold(title), value)
}

// bold returns text as one bold line, unless it already contains asterisks.
func bold(text string) string {
	if text = oneLine(text); strings.Contains(text, "*") {
		return text
	}
	return applyStyle("*", text, ' ', ' ')
}
