package slack

// Slack's editor produces rich text: sections, lists, quotes and code, each containing runs of styled text. The runs
// are first converted to mrkdwn, so that mentions and links are handled in one place.

import (
	"cmp"
	"fmt"
	"strings"
)

func (n Names) convertRichText(elements []node) string {
	var parts []string
	for _, e := range elements {
		runs := e.list("elements")
		switch e.text("type") {
		case "rich_text_list":
			parts = append(parts, n.convertRichList(e))
		case "rich_text_quote":
			parts = append(parts, quote(n.mrkdwn(styledRuns(runs, styles))))
		case "rich_text_preformatted":
			var code strings.Builder
			for _, r := range runs {
				code.WriteString(runToMrkdwn(r))
			}
			parts = append(parts, codeBlock(n.convertUnformatted(code.String())))
		default:
			parts = append(parts, n.mrkdwn(styledRuns(runs, styles)))
		}
	}
	return joinLines(parts...)
}

func (n Names) convertRichList(list node) string {
	var items []string
	for i, item := range list.list("elements") {
		marker := "• "
		if list.text("style") == "ordered" {
			marker = fmt.Sprintf("%d. ", list.number("offset", 1e6)+i+1)
		}
		items = append(items,
			strings.Repeat("    ", list.number("indent", 8))+marker+n.mrkdwn(styledRuns(item.list("elements"), styles)))
	}
	return joinLines(items...)
}

// codeBlock wraps code in a code block. It inserts zero-width spaces into any triple backticks in the code, so that
// they don't end the block.
func codeBlock(code string) string {
	if strings.TrimSpace(code) == "" {
		return ""
	}
	return "```\n" + strings.ReplaceAll(strings.Trim(code, "\n"), "```", "``\u200b`\u200b") + "\n```"
}

type style struct{ name, mark string }

// styles lists the text styles in nesting order, outermost first.
var styles = []style{{"bold", "*"}, {"italic", "_"}, {"strike", "~"}, {"code", "`"}}

// styledRuns converts runs to mrkdwn. Adjacent runs with the same style share one pair of markers.
func styledRuns(runs []node, styles []style) string { return styledBetween(runs, styles, ' ', ' ') }

// styledBetween is like styledRuns, for runs that appear between the characters before and after.
func styledBetween(runs []node, styles []style, before, after rune) string {
	var out strings.Builder
	if len(styles) == 0 {
		for _, r := range runs {
			text := runToMrkdwn(r)
			if r.text("type") == "text" { // real mentions are separate runs
				text = markLiteral(text)
			}
			out.WriteString(text)
		}
		return out.String()
	}
	has := func(r node) bool { return r.child("style").flag(styles[0].name) }
	for len(runs) > 0 {
		end := 1
		next := after
		for end < len(runs) && has(runs[end]) == has(runs[0]) {
			end++
		}
		if end < len(runs) {
			next = firstRune(runToMrkdwn(runs[end]))
		}
		text := styledBetween(runs[:end], styles[1:], before, next)
		if has(runs[0]) {
			text = applyStyle(styles[0].mark, text, before, next)
		}
		out.WriteString(text)
		runs = runs[end:]
		if text != "" {
			before = lastRune(text)
		}
	}
	return out.String()
}

// applyStyle wraps each line of text, which appears between the characters before and after, in a style marker. It
// omits the markers where Parley would display them literally, such as inside a word.
func applyStyle(mark, text string, before, after rune) string {
	isEdge := func(r rune, also string) bool {
		return (r >= 0x80 && !isWordCharacter(r)) || strings.ContainsRune("\t\n \"'*_~"+also, r)
	}
	all := strings.Split(text, "\n")
	for i, line := range all {
		words := strings.TrimSpace(line)
		left, right, _ := strings.Cut(line, words)
		opens := (i > 0 || left != "" || isEdge(before, "([{")) && !strings.ContainsRune(")]},;./", firstRune(words))
		closes := i < len(all)-1 || right != "" || isEdge(after, ")]}.,;:!?-")
		showsStyle := opens && closes
		if mark == "`" {
			showsStyle = !strings.Contains(words, mark)
		}
		if words != "" && showsStyle {
			all[i] = left + mark + words + mark + right
		}
	}
	return strings.Join(all, "\n")
}

// runToMrkdwn converts one element of a rich text section to mrkdwn, ignoring its style.
func runToMrkdwn(r node) string {
	brackets := func(target, label string) string {
		return "<" + escape(strings.ReplaceAll(target, "|", "%7C")) + "|" + escape(label) + ">"
	}
	switch r.text("type") {
	case "user":
		return brackets("@"+r.text("user_id"), "")
	case "channel":
		return brackets("#"+r.text("channel_id"), "")
	case "usergroup":
		return brackets("!subteam^"+r.text("usergroup_id"), "")
	case "broadcast":
		return brackets("!"+r.text("range"), "@"+r.text("range"))
	case "date":
		return brackets("!date^"+r.text("timestamp")+"^^"+r.text("url"), r.text("fallback"))
	case "emoji":
		name := r.text("name")
		if tone := r.text("skin_tone"); tone != "" && !strings.Contains(name, "::") {
			name += "::skin-tone-" + tone
		}
		picture, _ := Emoji(name)
		return escape(picture)
	}
	if url := r.text("url"); urlPattern.MatchString(url) {
		return brackets(url, r.text("text"))
	}
	return escape(cmp.Or(r.text("text"), r.text("url"), r.text("value")))
}
