package editor

import (
	"fmt"
	"strings"

	"github.com/clipperhouse/displaywidth"
)

// complete does what Tab does.
func (e *Editor) complete() {
	line := &e.line
	words := e.question.Complete(line.text, line.pos)
	if len(words) == 0 {
		return
	}
	begin := strings.LastIndexAny(line.text[:line.pos], " \n") + 1
	word := inCommon(words)
	plain, explained := e.explain(words)
	if len(words) == 1 && len(explained) == 1 {
		e.printAbove(explained[0])
	}
	switch {
	case len(words) == 1 && !strings.HasPrefix(line.text[line.pos:], " ") && !strings.HasSuffix(word, "/"):
		// a folder goes on
		word += " "
	case len(words) > 1 && len(word) <= line.pos-begin:
		e.printAbove(strings.TrimSpace(inColumns(plain, e.display.width) + "\n" + strings.Join(explained, "\n")))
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

// explain gives a line to each word that the question says more of, up to mostExplained.
func (e *Editor) explain(words []string) (plain, explained []string) {
	for _, word := range words {
		about := ""
		if e.question.Explain != nil && len(explained) < mostExplained {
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

const mostExplained = 10

// inCommon is what all words begin with, as the first one writes it.
func inCommon(words []string) string {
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

// listed is how many words are shown to choose from.
const listed = 60

// inColumns lists words below each other, as many on a line as fit.
func inColumns(words []string, width int) string {
	more := ""
	if len(words) > listed {
		more = fmt.Sprintf("\n... and %d more", len(words)-listed)
		words = words[:listed]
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
