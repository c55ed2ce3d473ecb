package slack

import (
	"cmp"
	"slices"
	"strings"
)

// Post is a message that a program sends now, as Parley's text.
type Post struct {
	Text     string
	Literals []int // as TextAndLiterals gives them

	AttachmentsLine int      // the line, from 1, with which the attachments begin or would begin
	LeftOut         []string // what Parley cannot show, such as `button "Approve"`. Text names these too
}

// Post is TextAndLiterals for a program's new message. Its readers may be expected to press a button, so the text says
// what is left out. It also links to the pictures that stand beside a text.
func (c Content) Post(names Names) (p Post) {
	return post(names, string(c.Body), decodeList(c.Blocks), decodeList(c.Attachments))
}

// VerbatimPost is Post for a sender that has turned link_names off. In the text, the attachments and Markdown, only
// what is in angle brackets mentions. As in Slack, the text objects of blocks go by their own flag verbatim.
func (c Content) VerbatimPost(names Names) Post {
	blocks := decodeList(c.Blocks)
	attachments := decodeList(c.Attachments)
	markMarkdown(blocks)
	for _, a := range attachments {
		markAttachment(a)
	}
	return post(names, verbatim(string(c.Body)), blocks, attachments)
}

func post(names Names, body string, blocks, attachments []node) (p Post) {
	complete := func(text string, source []node) string {
		var rest remainder
		rest.collect(source, 0)
		p.LeftOut = append(p.LeftOut, rest.leftOut...)
		return lines(text, lines(rest.pictures...), rest.note())
	}
	own := names.blocks(blocks, 0)
	if own == "" {
		own = names.mrkdwn(body)
	}
	own = strings.TrimSpace(Redact(clean(complete(own, blocks))))
	parts := []string{own}
	for _, a := range attachments {
		parts = append(parts, complete(names.attachment(a), []node{a}))
	}
	p.Text, p.Literals = finish(parts)
	p.AttachmentsLine = 1
	if own != "" {
		p.AttachmentsLine += 1 + strings.Count(own, "\n")
	}
	return p
}

// remainder is what the text of blocks or attachments does not show.
type remainder struct{ leftOut, pictures []string }

func (r *remainder) collect(list []node, depth int) {
	for _, e := range list {
		if kind := unshownKind(e); kind != "" {
			r.leftOut = append(r.leftOut, join(" ", kind, quotedLabel(e)))
			continue
		}
		for _, url := range []string{
			e.child("accessory").text("image_url"), e.child("hero_image").text("image_url"), e.text("thumb_url"),
		} {
			if url != "" {
				r.pictures = append(r.pictures, link("", unescape(url)))
			}
		}
		for _, key := range []string{"blocks", "accessory", "element", "elements", "actions"} {
			if depth < maxDepth {
				r.collect(e.list(key), depth+1)
			}
		}
	}
}

// unshownKind returns people's word for an element that Parley cannot show, or nothing.
func unshownKind(e node) string {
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

func (r *remainder) note() string {
	if len(r.leftOut) == 0 {
		return ""
	}
	return "[left out: " + literal(strings.Join(r.leftOut, ", ")) + "]"
}
