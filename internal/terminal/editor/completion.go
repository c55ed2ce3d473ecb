package editor

import (
	"fmt"
	"strings"

	"github.com/clipperhouse/displaywidth"
)

// complete performs tab completion at the cursor.
func (e *Editor) complete() {
	line := &e.line
	words := e.question.Complete(line.text, line.pos)
	if len(words) == 0 {
		return
	}
	begin := strings.LastIndexAny(line.text[:line.pos], " \n") + 1
	word := commonPrefix(words)
	plain, explained := e.explain(words)
	if len(words) == 1 && len(explained) == 1 {
		e.printAbove(explained[0])
	}
	switch {
	case len(words) == 1 && !strings.HasPrefix(line.text[line.pos:], " ") && !strings.HasSuffix(word, "/"):
		// A unique match ends the word, unless it is a directory.
		word += " "
	case len(words) > 1 && len(word) <= line.pos-begin:
		e.printAbove(strings.TrimSpace(formatColumns(plain, e.display.width) + "\n" + strings.Join(explained, "\n")))
		return
	}
	line.delete(begin, line.pos)
	line.insert(word)
}

func (e *Editor) printAbove(text string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.display.print(text)
}

// explain splits words into those without a description and, up to maxExplained, lines that pair a word with its
// description.
func (e *Editor) explain(words []string) (plain, explained []string) {
	for _, word := range words {
		about := ""
		if e.question.Explain != nil && len(explained) < maxExplained {
			about = e.question.Explain(word)
		}
		if about == "" {
			plain = append(plain, word)
		} else {
			explained = append(explained, word+"  "+about)
		}
	}
	return plain, explained
}

const maxExplained = 10

// commonPrefix returns the case-insensitive common prefix of words, in the first word's spelling.
func commonPrefix(words []string) string {
	word := words[0]
	for _, w := range words[1:] {
		n := min(len(word), len(w))
		for !strings.EqualFold(word[:n], w[:n]) {
			n--
		}
		word = word[:n]
	}
	return strings.ToValidUTF8(word, "")
}

// maxCandidates is the maximum number of completion candidates shown.
const maxCandidates = 60

// formatColumns lays out words in as many aligned columns as fit in width.
func formatColumns(words []string, width int) string {
	more := ""
	if len(words) > maxCandidates {
		more = fmt.Sprintf("\n... and %d more", len(words)-maxCandidates)
		words = words[:maxCandidates]
	}
	column := 0
	for _, w := range words {
		column = max(column, displaywidth.String(w)+2)
	}
	var b strings.Builder
	for i, w := range words {
		perLine := max(1, (width+1)/column)
		if i > 0 && i%perLine == 0 {
			b.WriteByte('\n')
		}
		b.WriteString(w)
		if (i+1)%perLine != 0 && i+1 < len(words) {
			b.WriteString(strings.Repeat(" ", column-displaywidth.String(w)))
		}
	}
	return b.String() + more
}
