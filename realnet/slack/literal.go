package slack

// In plain text, Slack treats an @ literally. Whether Parley would parse it as a mention depends on the surrounding
// text of the final result. During conversion, each such @ is therefore marked with a following NUL, and the last step
// replaces these markers with a list of offsets.

import (
	"strings"
	"unicode"
)

const literalAt = "@\x00"

// markLiteral marks every @ in text as literal. It is for text in which Slack recognises no mentions.
func markLiteral(text string) string { return strings.ReplaceAll(text, "@", literalAt) }

func removeLiteralMarks(text string) string { return strings.ReplaceAll(text, literalAt, "@") }

// markVerbatim is like markLiteral, but preserves user references in angle brackets, which are the only mentions in
// verbatim mrkdwn.
func markVerbatim(text string) string {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, "<@")
		out.WriteString(markLiteral(before))
		if !found {
			return out.String()
		}
		if completesUserReference(after) {
			out.WriteString("<@")
		} else {
			out.WriteString("<" + literalAt)
		}
		text = after
	}
}

// completesUserReference reports whether text starts with a name, an optional label and a closing bracket. It avoids
// regular expressions, because it runs on the whole of a long message.
func completesUserReference(text string) bool {
	end := strings.IndexAny(text, "<>")
	if end < 0 || text[end] != '>' {
		return false
	}
	name, _, _ := strings.Cut(text[:end], "|")
	isInName := func(r rune) bool { return isWordCharacter(r) || strings.ContainsRune("._-", r) }
	return unicode.In(firstRune(name), unicode.L, unicode.N) && strings.TrimLeftFunc(name, isInName) == ""
}

// markMarkdown applies markVerbatim to the Markdown blocks, which have no verbatim flag of their own.
func markMarkdown(blocks []node) {
	for _, b := range blocks {
		if b.text("type") == "markdown" {
			b["text"] = markVerbatim(b.text("text"))
		}
	}
}

// markAttachment applies markVerbatim to all the strings in an attachment, regardless of their field names.
func markAttachment(a node) {
	for key, value := range a {
		switch key {
		case "actions": // action labels are always literal
		case "blocks":
			markMarkdown(nodes(value))
		default:
			a[key] = markStrings(value)
		}
	}
}

func markStrings(value any) any {
	switch v := value.(type) {
	case string:
		return markVerbatim(v)
	case []any:
		for i := range v {
			v[i] = markStrings(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = markStrings(v[key])
		}
	}
	return value
}

// extractLiterals removes the NUL markers, and returns the offsets of the marked @ signs that could start a mention.
func extractLiterals(marked string) (text string, literals []int) {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(marked, literalAt)
		out.WriteString(before)
		if !found {
			return out.String(), literals
		}
		if !isAlphanumeric(lastRune(before)) {
			literals = append(literals, out.Len())
		}
		out.WriteByte('@')
		marked = after
	}
}
