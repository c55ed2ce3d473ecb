package overview

import (
	"strings"

	"github.com/clipperhouse/displaywidth"
)

// Width returns the number of terminal columns that text occupies.
func Width(text string) int { return displaywidth.String(text) }

// Pad appends spaces to text until it occupies the given number of columns.
func Pad(text string, columns int) string {
	return text + strings.Repeat(" ", max(0, columns-Width(text)))
}

// Table formats rows as lines with aligned columns. A column that is empty in every row is omitted.
func Table(rows [][]string) []string {
	lines := make([]string, len(rows))
	for column := 0; len(rows) > 0 && column < len(rows[0]); column++ {
		width := 0
		for _, row := range rows {
			width = max(width, Width(row[column]))
		}
		for i := 0; i < len(rows) && width > 0; i++ {
			lines[i] += Pad(rows[i][column], width+2)
		}
	}
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return lines
}
