package web

import (
	"regexp"
	"strings"
)

// withoutComments removes indentation from a script or style sheet, the comments that begin or end a line, and types within one. These are over a quarter
// of the page's source, and no browser needs them. Line numbers stay, so a stack trace fits the source.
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

// withoutLastComment cuts a comment that follows a statement, a brace or a comma. If it may be part of a string, it stays.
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

var spacedPunctuation = regexp.MustCompile(` *([=,;:{}()\[\]?&|>]) *`)

// withoutSpaces removes the spaces around punctuation from a script. Like withoutComments it parses nothing, and keeps the lines.
// So it spares all between the first and the last sign in a line that may delimit a string or a pattern, and any line of a template.
func withoutSpaces(script string) string {
	var kept strings.Builder
	squeeze := func(code string) string { return spacedPunctuation.ReplaceAllString(code, "$1") }
	for line := range strings.Lines(script) {
		const delimiters = `'"/`
		first := strings.IndexAny(line, delimiters)
		end := strings.LastIndexAny(line, delimiters) + 1
		switch {
		case strings.Contains(line, "`") || strings.Contains(line, "${"):
			kept.WriteString(line)
		case first < 0:
			kept.WriteString(squeeze(line))
		default:
			kept.WriteString(squeeze(line[:first]) + line[first:end] + squeeze(line[end:]))
		}
	}
	return kept.String()
}
