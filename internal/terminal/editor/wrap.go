package editor

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// itemOrQuote matches the prefix of a list item or block quote, whose continuation rows are aligned with its text.
var itemOrQuote = regexp.MustCompile(`^ +(?:•|│|\d\d?\.) `)

// Wrap breaks lines that are wider than width at spaces, and indents continuation rows by hang columns. A word that is
// too long is broken anywhere, except for URLs, which are left for the terminal to wrap so that they can be copied
// whole.
func Wrap(text string, width, hang int) string {
	if hang > width/2 {
		hang = min(4, width/4)
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if printed(line) > width {
			lines[i] = wrapLine(line, width, "\n"+indent(line, width, hang))
		}
	}
	return strings.Join(lines, "\n")
}

// indent returns the prefix for a line's continuation rows. A block quote repeats its bar.
func indent(line string, width, hang int) string {
	switch start := itemOrQuote.FindString(line); {
	case start == "" || printed(start) > width/2:
		return strings.Repeat(" ", hang)
	case strings.HasSuffix(start, "│ "):
		return start
	default:
		return strings.Repeat(" ", printed(start))
	}
}

func wrapLine(line string, width int, turn string) string {
	var b strings.Builder
	body := strings.TrimLeft(line, " ")
	b.WriteString(line[:len(line)-len(body)])
	column := b.Len()
	blank := ""
	for word := range strings.SplitSeq(body, " ") {
		n := printed(word)
		switch {
		case blank == "":
		case column+len(blank)+n > width && columnAfterBreak(turn)+n <= width:
			b.WriteString(turn)
			column = columnAfterBreak(turn)
		default:
			b.WriteString(blank)
			column += len(blank)
		}
		blank = " "
		if column+n > width && !strings.Contains(word, "://") {
			column = breakWord(&b, word, column, width, turn)
			continue
		}
		b.WriteString(word)
		if column += n; column > width {
			column %= width
		}
	}
	return b.String()
}

// columnAfterBreak returns the cursor column after writing turn, which is a newline followed by indentation.
func columnAfterBreak(turn string) int { return utf8.RuneCountInString(turn) - 1 }

// breakWord writes a word that is too long for a row, and returns the column after it.
func breakWord(b *strings.Builder, word string, column, width int, turn string) int {
	for word != "" {
		end := colour(word)
		if end == 0 {
			end = characterEnd(word, 0)
		}
		n := printed(word[:end])
		if column+n > width {
			b.WriteString(turn)
			column = columnAfterBreak(turn)
		}
		b.WriteString(word[:end])
		column += n
		word = word[end:]
	}
	return column
}

// printed returns an upper bound on the columns that s occupies, since terminals differ. Colour sequences have
// no width.
func printed(s string) (n int) {
	for _, c := range cells(s, &charset{}) {
		n += max(c.columns, c.apart)
	}
	return n
}
