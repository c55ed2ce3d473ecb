package slack

import (
	"cmp"
	"strings"
)

// convertBlocks converts a list of Block Kit blocks to text, starting each on a new line.
func (n Names) convertBlocks(list []node, depth int) string {
	return joinLines(n.convertEach(list, depth)...)
}

func (n Names) convertEach(list []node, depth int) (texts []string) {
	for _, b := range list {
		texts = append(texts, n.convertBlock(b, depth+1))
	}
	return texts
}

// convertBlock converts a block, an element or a text object to text. Interactive elements are omitted: see
// controls.go.
func (n Names) convertBlock(b node, depth int) string {
	if b == nil || depth > maxDepth {
		return ""
	}
	switch b.text("type") {
	case "mrkdwn":
		if b.flag("verbatim") { // only references in angle brackets are mentions
			return n.mrkdwn(markVerbatim(b.text("text")))
		}
		return n.mrkdwn(b.text("text"))
	case "plain_text":
		return n.plainText(b.text("text"))
	case "raw_text":
		return markLiteral(n.withoutFormatting(b.text("text")))
	case "markdown":
		return n.convertMarkdown(b.text("text"))
	case "raw_number":
		return cmp.Or(b.text("text"), b.text("value"))
	case "header":
		return bold(n.convertBlock(b.child("text"), depth+1))
	case "section":
		return joinLines(n.convertBlock(b.child("text"), depth+1), n.convertBlocks(b.list("fields"), depth),
			n.convertActions(b.list("accessory")))
	case "context":
		return n.convertContext(b.list("elements"), depth)
	case "actions":
		return n.convertActions(b.list("elements"))
	case "image":
		return n.plainLink(captionOf(b), cmp.Or(b.text("image_url"), b.child("slack_file").text("url")))
	case "video":
		return joinLines(n.plainLink(captionOf(b), cmp.Or(b.text("title_url"), b.text("video_url"))),
			n.convertBlock(b.child("description"), depth+1))
	case "table", "data_table":
		return n.convertTable(b, depth)
	case "rich_text":
		return n.convertRichText(b.list("elements"))
	}
	// Slack keeps adding block types, such as cards and alerts, which use these fields.
	parts := []string{bold(n.convertBlock(b.child("title"), depth+1))}
	for _, key := range []string{"subtitle", "label", "text", "body", "details", "output", "elements", "blocks", "tasks"} {
		parts = append(parts, n.convertBlocks(b.list(key), depth))
	}
	return joinLines(append(parts, n.convertActions(b.list("actions")), n.convertActions(b.list("sources")))...)
}

func captionOf(b node) string {
	return cmp.Or(b.text("title"), b.text("alt_text"))
}

// convertContext converts a context block, which is one line of small print. Its images are only icons, so they are omitted.
func (n Names) convertContext(elements []node, depth int) string {
	var parts []string
	for _, e := range elements {
		if e.text("type") != "image" {
			parts = append(parts, n.convertBlock(e, depth+1))
		}
	}
	return joinNonBlank(" · ", parts...)
}

// convertActions converts the buttons and menu items that open a URL to links, and omits the rest.
func (n Names) convertActions(elements []node) string {
	var links []string
	for _, e := range elements {
		for _, choice := range append(e.list("options"), e) {
			if url := choice.text("url"); url != "" {
				links = append(links, n.plainLink(choice.text("text"), url))
			}
		}
	}
	return joinNonBlank(" · ", links...)
}

// convertTable converts a table to one line per row. A code block could align the columns, but wouldn't render links or
// mentions.
func (n Names) convertTable(t node, depth int) string {
	out := []string{bold(n.plainText(t.text("caption")))}
	rows, _ := t["rows"].([]any)
	for _, row := range rows {
		cells := n.convertEach(nodes(row), depth)
		for i, cell := range cells {
			cells[i] = oneLine(cell)
		}
		out = append(out, strings.TrimSpace(strings.Join(cells, " | ")))
	}
	return joinLines(out...)
}
