package slack

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
)

// Post is a new message from a bot or webhook, converted to Parley's text.
type Post struct {
	Text string
	// Literals holds the offsets in Text of the @ signs that Slack treats literally, and that must not become mentions.
	Literals []int

	AttachmentsLine int      // the 1-based line at which the attachments start, or would start
	LeftOut         []string // unsupported elements, such as `button "Approve"`; also listed in Text
	// Blocks holds the buttons and other controls if Content.KeepsControls is set. It may exceed the limits.
	Blocks chat.Blocks
}

// Post is like TextAndLiterals, but for a new message from a bot or webhook. Readers may be expected to press a button,
// so the text lists the omitted elements. It also links to thumbnails and other images that Slack displays next to the
// text.
func (c Content) Post(names Names) (p Post) {
	return c.buildPost(names, string(c.Body), decodeList(c.Blocks), decodeList(c.Attachments))
}

// VerbatimPost is like Post, for a sender that has disabled link_names. In the text, attachments and Markdown blocks,
// only references in angle brackets are mentions. As in Slack, the text objects in blocks follow their own verbatim
// flag.
func (c Content) VerbatimPost(names Names) Post {
	blocks := decodeList(c.Blocks)
	attachments := decodeList(c.Attachments)
	markMarkdown(blocks)
	for _, a := range attachments {
		markAttachment(a)
	}
	return c.buildPost(names, markVerbatim(string(c.Body)), blocks, attachments)
}

func (c Content) buildPost(names Names, body string, blocks, attachments []node) (p Post) {
	names.isNewMessage = true
	if c.KeepsControls && hasControls(blocks, attachments) {
		p.Blocks = c.Controls(names)
	}
	complete := func(text string, source []node, inBlocks bool) string {
		rest := omittedContent{keepsControls: c.KeepsControls}
		rest.collect(source, 0, inBlocks)
		p.LeftOut = append(p.LeftOut, rest.leftOut...)
		return joinLines(text, joinLines(rest.pictures...), rest.summaryLine(names))
	}
	own := names.convertBlocks(blocks, 0)
	if own == "" {
		if c.IsUnformatted { // with a separate limit, so that the references are still converted
			body = names.WithLimit(ShownMarkup).withoutFormatting(body)
		}
		own = names.mrkdwn(body)
	}
	own = strings.TrimSpace(Redact(sanitise(complete(own, blocks, true))))
	parts := []string{own}
	for _, a := range attachments {
		parts = append(parts, complete(names.convertAttachment(a), []node{a}, false))
	}
	if p.Text, p.Literals = finishText(parts); p.Text == "" { // a message that has only buttons still needs a text
		own = names.labelsOf(p.Blocks.Buttons)
		p.Text, p.Literals = finishText([]string{own})
	}
	p.AttachmentsLine = 1
	if own != "" {
		p.AttachmentsLine += 1 + strings.Count(own, "\n")
	}
	return p
}

// omittedContent collects the interactive elements and side images that the text conversion of blocks or attachments
// drops.
type omittedContent struct {
	keepsControls     bool
	leftOut, pictures []string
}

// childKeys lists the fields in which blocks and attachments contain further elements.
var childKeys = []string{"blocks", "accessory", "element", "elements", "actions"}

// collect adds what is omitted from list. inBlocks is false for an attachment and its legacy actions.
func (r *omittedContent) collect(list []node, depth int, inBlocks bool) {
	for _, e := range list {
		if r.keepsControls && inBlocks && isControl(e) {
			continue
		}
		if kind := unsupportedKind(e); kind != "" {
			r.leftOut = append(r.leftOut, joinNonBlank(" ", kind, quotedLabel(e)))
			continue
		}
		for _, url := range []string{
			e.child("accessory").text("image_url"), e.child("hero_image").text("image_url"), e.text("thumb_url"),
		} {
			if url != "" {
				r.pictures = append(r.pictures, formatLink("", unescape(url)))
			}
		}
		for _, key := range childKeys {
			if depth < maxDepth {
				r.collect(e.list(key), depth+1, inBlocks || key == "blocks")
			}
		}
	}
}

// unsupportedKind returns a user-facing name for an element that Parley can't display, or "" if it can.
func unsupportedKind(e node) string {
	opensNoURL := func(choice node) bool { return choice.text("url") == "" }
	switch kind := e.text("type"); {
	case strings.Contains(kind, "button") && opensNoURL(e):
		return "button"
	case strings.HasSuffix(kind, "select"), kind == "overflow" && slices.ContainsFunc(e.list("options"), opensNoURL):
		return "menu"
	case strings.HasSuffix(kind, "picker"), strings.HasSuffix(kind, "_input"):
		return "input field"
	case kind == "checkboxes", kind == "call", kind == "file":
		return kind
	case kind == "data_visualization":
		return "chart"
	}
	return ""
}

func quotedLabel(e node) string {
	if label := oneLine(unescape(cmp.Or(e.text("text"), e.text("placeholder")))); label != "" {
		return `"` + label + `"`
	}
	return ""
}

func (r *omittedContent) summaryLine(names Names) string {
	if len(r.leftOut) == 0 {
		return ""
	}
	return "[left out: " + markLiteral(names.withoutFormatting(strings.Join(r.leftOut, ", "))) + "]"
}
