package tui

import (
	"cmp"
	"strings"
	"unicode/utf8"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/safe"
)

// fieldRow is one wrapped row of a field, as a byte range of its text.
type fieldRow struct{ begin, end int }

// nextTyped measures the first character of typed or pasted text, which has not been sanitised. An unsafe character is
// shown as an escape.
func (r textMeasurer) nextTyped(text string) (shown string, size, width int) {
	if c, size := utf8.DecodeRuneInString(text); c != '\t' && !safe.Harmless(c) {
		return safe.Escape(c), size, len(safe.Escape(c))
	}
	return r.next(text)
}

// fieldRows wraps a field and returns the index of the cursor's row. One column is reserved for the cursor.
func (r textMeasurer) fieldRows(f *editor.Field, width int) (rows []fieldRow, cursor int) {
	begin := 0
	for line := range strings.SplitSeq(f.Text(), "\n") {
		for more := true; more; more = line != "" {
			size := rowEnd(line, width-1, r.nextTyped)
			if begin <= f.Pos() {
				cursor = len(rows)
			}
			rows = append(rows, fieldRow{begin, begin + size})
			begin += size
			line = line[size:]
		}
		begin++
	}
	return rows, cursor
}

// drawField returns at most height rows around the cursor, and the cursor's position within them.
func (r textMeasurer) drawField(f *editor.Field, width, height int) (lines []string, cursor tea.Position) {
	rows, at := r.fieldRows(f, width)
	first := max(0, at-height+1)
	for _, row := range rows[first:min(len(rows), first+height)] {
		lines = append(lines, safe.Text(f.Text()[row.begin:row.end]))
	}
	return lines, tea.Position{X: min(width, r.width(safe.Text(f.Text()[rows[at].begin:f.Pos()]))), Y: at - first}
}

// moveInField moves the cursor a row up or down, and reports whether there is such a row.
func (r textMeasurer) moveInField(f *editor.Field, width, step int) bool {
	rows, at := r.fieldRows(f, width)
	if at+step < 0 || at+step >= len(rows) {
		return false
	}
	to := rows[at+step]
	column := r.width(safe.Text(f.Text()[rows[at].begin:f.Pos()]))
	// The end of a wrapped row is the same position as the start of the next row.
	wrapped := to.end < len(f.Text()) && f.Text()[to.end] != '\n'
	pos := to.begin
	for column > 0 && pos < to.end {
		_, size, w := r.nextTyped(f.Text()[pos:to.end])
		if wrapped && pos+size == to.end {
			break
		}
		pos += size
		column -= w
	}
	f.MoveTo(pos)
	return true
}

// maxPasteBytes is far above the message size limit. It prevents a huge accidental paste from slowing down every key
// press.
const maxPasteBytes = 256 << 10

func (m *model) paste(text string) {
	text = cleanLines(text)
	takes := m.focusTextInput()
	switch d := m.dialog(); {
	case !takes:
	case len(text) > maxPasteBytes:
		m.showError(linemode.TooLarge(text))
	case d == nil:
		m.active.selected = 0
		m.draft().Insert(text)
		if files := m.filesNamedBy(text); files.paths != nil {
			m.draft().dropped = append(m.draft().dropped, files)
		}
	case d.fieldRows > 1:
		d.insert(text)
	case d.completesAs == uploadVerb:
		d.insert(cmp.Or(m.filesNamedBy(text).quoted(), strings.ReplaceAll(text, "\n", " ")))
	default:
		d.insert(strings.ReplaceAll(text, "\n", " "))
	}
}

// cleanLines normalises line endings, removes trailing newlines and replaces invalid UTF-8.
func cleanLines(text string) string {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	return strings.ToValidUTF8(strings.TrimRight(text, "\n"), "\ufffd")
}
