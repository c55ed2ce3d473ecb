package web

import (
	"cmp"
	"regexp"
	"strings"
)

// withoutComments removes indentation from a script or style sheet, the comments that begin or end a line, and types
// within one. These are over a quarter of the page's source, and no browser needs them. Line numbers stay, so a stack
// trace fits the source.
//
// It knows no strings, so no string may span lines. ESLint checks that.
func withoutComments(source string) string {
	var kept strings.Builder
	inBlock := false
	for line := range strings.Lines(source) {
		code := strings.TrimSpace(line)
		if !inBlock && !strings.HasPrefix(code, "/*") && !strings.HasPrefix(code, "//") {
			kept.WriteString(inlineType.ReplaceAllString(withoutLastComment(code), "") + "\n")
			continue
		}
		rest := ""
		if inBlock || strings.HasPrefix(code, "/*") {
			var closed bool
			_, rest, closed = strings.Cut(code, "*/")
			inBlock = !closed
		}
		kept.WriteString(rest + "\n")
	}
	return kept.String()
}

var inlineType = regexp.MustCompile(`/\*\* @type \{[^*]*\} \*/ `)

var lastComment = regexp.MustCompile(`^(.*?[;{},]) (?://[^*]*|/\*[^*]*\*/)$`)

// withoutLastComment cuts a comment that follows a statement, a brace or a comma. If it may be part of a
// string, it stays.
func withoutLastComment(line string) string {
	if !strings.Contains(line, " //") && !strings.HasSuffix(line, "*/") {
		return line
	}
	found := lastComment.FindStringSubmatch(line)
	if found == nil || strings.Contains(found[1], `\`) {
		return line
	}
	var quote rune // that has opened a string
	for _, r := range found[1] {
		if r == quote {
			quote = 0
		} else if quote == 0 && strings.ContainsRune("'\"`", r) {
			quote = r
		}
	}
	if quote != 0 {
		return line
	}
	return found[1]
}

var (
	spacedPunctuation = regexp.MustCompile(` *([=,;:{}()\[\]?&|>]) *`)
	simpleString      = regexp.MustCompile(`^'(?:[^'\\]|\\.)*'`)
	lastComma         = regexp.MustCompile(`([^,\[\n]),(\n+[)\]}])`) // of a list. One that follows a hole stays
	styleSpaces       = regexp.MustCompile(`(?m)^([\w-]+:) | ?([;{},])\n+`)
)

// withoutSpaces removes the spaces around punctuation from a script, and the commas that end lists.
// Like withoutComments it parses nothing, and keeps the lines.
// It steps over strings in single quotes, and spares the rest of a line from any sign that may begin another literal.
func withoutSpaces(script string) string {
	var kept strings.Builder
	for line := range strings.Lines(script) {
		signs := "'\"/`"
		if strings.Contains(line, "`") || strings.Contains(line, "${") { // it may begin within a template's expression
			signs += "}"
		}
		for line != "" {
			end := strings.IndexAny(line, signs)
			if end < 0 {
				end = len(line)
			}
			spared := cmp.Or(simpleString.FindString(line[end:]), line[end:])
			kept.WriteString(spacedPunctuation.ReplaceAllString(line[:end], "$1") + spared)
			line = line[end+len(spared):]
		}
	}
	return lastComma.ReplaceAllString(kept.String(), "$1$2")
}

// withoutBreaks joins the lines of a style sheet, in which no stack trace needs them.
func withoutBreaks(styles string) string {
	return strings.ReplaceAll(styleSpaces.ReplaceAllString(styles, "$1$2"), ";}", "}")
}
