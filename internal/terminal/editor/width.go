package editor

import (
	"strings"

	"github.com/clipperhouse/displaywidth"

	"parley/internal/terminal/safe"
)

// cell is what one character of the line, as people see it, puts on the screen.
type cell struct {
	text    string
	columns int
	// apart is how many columns it takes on terminals that do not join what belongs together: 👩‍👧 is
	// 2 wide, or 4. If it differs from columns, nobody knows where the cursor is afterwards, so it is
	// put where it should be.
	apart int
}

func (c cell) certain() bool { return c.apart == c.columns }

// cells is a text without line ends, character by character. A colour is a cell without columns.
func cells(text string, c *charset) []cell {
	var line []cell
	for text != "" {
		if end := colour(text); end > 0 {
			line = append(line, cell{text: text[:end]})
			text = text[end:]
			continue
		}
		end := characterEnd(text, 0)
		line = append(line, cellOf(text[:end], c))
		text = text[end:]
	}
	return line
}

func cellOf(character string, c *charset) cell {
	switch {
	case character == "\t":
		return cell{"    ", 4, 4}
	case character == "\n" && c.has(LineMark):
		character = string(LineMark)
	case character == "\n":
		character = "|"
	}
	x := cell{text: character, columns: displaywidth.String(character)}
	for _, r := range character {
		x.apart += displaywidth.Rune(r)
	}
	switch text := printable(character, c); {
	case text != character:
		return cell{text, len(text), len(text)}
	case x.columns == 0 && x.apart == 0: // it cannot be seen, and so it could not be edited
		text = ""
		for _, r := range character {
			text += safe.Escape(r)
		}
		return cell{text, len(text), len(text)}
	case x.columns < x.apart && !emoji(character): // letters of India that are joined have several columns
		x.columns = x.apart
	}
	return x
}

// emoji reports whether a character of several runes is one picture.
func emoji(character string) bool {
	return displaywidth.Rune([]rune(character)[0]) == 2 || strings.ContainsRune(character, 0xfe0f)
}

// characterEnd is where the character that begins at pos ends.
func characterEnd(text string, pos int) int {
	g := displaywidth.StringGraphemes(text[pos:])
	if g.Next() {
		pos += len(g.Value())
	}
	return pos
}

// colour is how long the sequence is that text begins with, if it sets a colour.
func colour(text string) int {
	if !strings.HasPrefix(text, "\x1b[") {
		return 0
	}
	n := 2 + len(text[2:]) - len(strings.TrimLeft(text[2:], "0123456789;"))
	if n < len(text) && text[n] == 'm' {
		return n + 1
	}
	return 0
}

// printable is a line as the terminal may get it: with colours, but without anything else that it
// would obey, or could not show.
func printable(text string, c *charset) string {
	if safe.PlainASCII(text) {
		return text
	}
	var b strings.Builder
	for i, r := range text {
		switch {
		case r == '\t', r == 0x1b && colour(text[i:]) > 0, safe.Harmless(r) && c.has(r):
			b.WriteRune(r)
		default:
			b.WriteString(safe.Escape(r))
		}
	}
	return b.String()
}
