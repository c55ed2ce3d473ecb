package tui

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"

	"charm.land/lipgloss/v2"
	"github.com/charmbracelet/x/ansi"

	"parley/internal/terminal/safe"
)

// The styles use only text attributes and the terminal's own palette. No information is conveyed by colour alone.
var (
	boldStyle  = lipgloss.NewStyle().Bold(true)
	faintStyle = lipgloss.NewStyle().Faint(true)

	bold     = painter(boldStyle)
	faint    = painter(faintStyle)
	titled   = painter(boldStyle.Reverse(true))
	urgent   = painter(boldStyle.Foreground(lipgloss.Red))
	accent   = painter(lipgloss.NewStyle().Foreground(lipgloss.Cyan))
	good     = painter(lipgloss.NewStyle().Foreground(lipgloss.Green))
	reversed = painter(lipgloss.NewStyle().Reverse(true))
)

// painter returns a function that wraps a line in the style's precomputed escape sequences. Style.Render would also
// measure each line, which is slow for the hundreds of lines in a frame.
func painter(style lipgloss.Style) func(line string) string {
	on, off, _ := strings.Cut(style.Render("x"), "x")
	return func(line string) string { return on + line + off }
}

const boldOn = "\x1b[1m"

// withAttribute applies an attribute to the whole of a styled text, reapplying it after each reset sequence.
func withAttribute(attribute, text string) string {
	text = strings.ReplaceAll(text, "\x1b[0m", ansi.ResetStyle)
	return attribute + strings.ReplaceAll(text, ansi.ResetStyle, ansi.ResetStyle+attribute) + ansi.ResetStyle
}

const tabSpaces = "    "

// oneLine sanitises untrusted text for display in a single row.
func oneLine(text string) string { return safe.Line(text, 1000) }

// textMeasurer measures text as the terminal does: by code point, or by grapheme cluster if the terminal has reported support
// for that. Its input must be sanitised, and may contain styles and hyperlinks.
type textMeasurer struct{ method ansi.Method }

// next returns the first escape sequence or character of text. shown is what to send to the terminal for it.
func (r textMeasurer) next(text string) (shown string, size, width int) {
	switch c := text[0]; {
	case c == '\x1b':
		size = sequenceSize(text)
		return text[:size], size, 0
	case c == '\t':
		return tabSpaces, 1, len(tabSpaces)
	case c == '\n':
		return " ", 1, 1
	case c < utf8.RuneSelf && (len(text) == 1 || text[1] < utf8.RuneSelf):
		return text[:1], 1, 1
	case strings.HasPrefix(text, "──"): // fast path for borders and dividers
		return "─", len("─"), 1
	}
	var character string
	if r.method == ansi.WcWidth {
		character = firstCharacter(text)
		shown = plainEmoji(character)
		width = r.method.StringWidth(shown)
	} else {
		character, width = ansi.FirstGraphemeCluster(text, r.method)
		shown = character
	}
	if width == 0 { // it would combine with the preceding character
		shown = ""
	}
	return shown, len(character), width
}

// sequenceSize returns the length of the style or hyperlink escape sequence at the start of text.
func sequenceSize(text string) int {
	if strings.HasPrefix(text, linkStart) {
		return max(1, strings.IndexByte(text, '\a')+1)
	}
	return max(1, strings.IndexByte(text, 'm')+1)
}

// firstCharacter returns the first grapheme cluster of text, or the first component of a ZWJ emoji sequence. It reads a
// window that doubles, because finding the end of a long sequence again for each component would take quadratic time.
func firstCharacter(text string) string {
	for window := 32; ; window *= 2 {
		cluster, _ := ansi.FirstGraphemeCluster(text[:min(window, len(text))], ansi.GraphemeWidth)
		// The window may end within a code point that belongs to the cluster.
		if character := firstJoined(cluster); window >= len(text) || len(character)+utf8.UTFMax <= window {
			return character
		}
	}
}

// firstJoined returns the first component of a ZWJ emoji sequence, so that 👩‍💻 is shown as 👩💻.
func firstJoined(character string) string {
	_, rest, _ := strings.Cut(character, "\u200d")
	first, _ := utf8.DecodeRuneInString(character)
	second, _ := utf8.DecodeRuneInString(rest)
	if unicode.Is(unicode.So, first) && unicode.Is(unicode.So, second) {
		return character[:len(character)-len(rest)]
	}
	return character
}

// plainEmoji reduces a multi-code-point emoji to its first code point, and a flag to its letters. Terminals draw ❤️ in
// one or two columns and 👍🏽 in two or four, but agree on ❤ and 👍. Letters keep their combining marks.
func plainEmoji(character string) string {
	const (
		flagA = '\U0001F1E6'
		flagZ = '\U0001F1FF'
	)
	first, size := utf8.DecodeRuneInString(character)
	switch {
	case first >= flagA && first <= flagZ:
		return strings.Map(func(r rune) rune {
			if r < flagA || r > flagZ {
				return -1
			}
			return r - flagA + 'A'
		}, character)
	case first >= 0x1F000 && first < 0x20000, unicode.IsSymbol(first), strings.ContainsRune(character, '\ufe0f'):
		return character[:size]
	}
	return character
}

// take returns the longest prefix of text that fits in limit columns, and its width.
func (r textMeasurer) take(text string, limit int) (shown string, width int, whole bool) {
	var b strings.Builder
	b.Grow(len(text))
	for text != "" {
		piece, size, w := r.next(text)
		if width+w > limit {
			break
		}
		b.WriteString(piece)
		text = text[size:]
		width += w
	}
	if text != "" && unclosedLink(b.String()) != "" {
		b.WriteString(linkEnd)
	}
	return b.String(), width, text == ""
}

func (r textMeasurer) width(text string) (width int) {
	for text != "" {
		_, size, w := r.next(text)
		text = text[size:]
		width += w
	}
	return width
}

// cut truncates text with an ellipsis if it is wider than limit.
func (r textMeasurer) cut(text string, limit int) string {
	shown, _, whole := r.take(text, limit)
	if whole || limit <= 0 {
		return shown
	}
	shown, _, _ = r.take(text, limit-1)
	if strings.Contains(shown, "\x1b") {
		return shown + "…" + ansi.ResetStyle
	}
	return shown + "…"
}

// fit truncates or pads text to exactly width columns.
func (r textMeasurer) fit(text string, width int) string {
	shown, used, whole := r.take(text, width)
	if !whole {
		shown = r.cut(text, width)
		used = r.width(shown)
	}
	return shown + strings.Repeat(" ", max(0, width-used))
}

// justify aligns two texts with the ends of a row, truncating the left one if necessary.
func (r textMeasurer) justify(left, right string, width int) string {
	right = r.cut(right, width)
	return r.fit(left, width-r.width(right)) + right
}

// rowEnd returns how many bytes of line fit in a row. It breaks after a space if possible.
func rowEnd(line string, limit int, next func(string) (string, int, int)) int {
	end := 0
	width := 0
	lastSpace := 0
	begun := false
	for end < len(line) {
		shown, size, w := next(line[end:])
		if width+w > limit && width > 0 {
			if shown == " " {
				return end + size
			}
			return cmp.Or(lastSpace, end)
		}
		end += size
		width += w
		if shown == " " && begun {
			lastSpace = end
		}
		begun = begun || (shown != " " && w > 0)
	}
	return end
}

// wrap breaks text into rows. Each row opens and closes its own styles and hyperlinks, because other panes are drawn
// between the rows.
func (r textMeasurer) wrap(text string, width int) (rows []string) {
	for line := range strings.SplitSeq(text, "\n") {
		hang := hangingIndent(line, width)
		style := ""
		for lead := ""; ; lead = hang {
			end := rowEnd(line, width-r.width(lead), r.next)
			piece := style + strings.TrimRight(line[:end], " ")
			style = openStyle(piece)
			if style != "" {
				piece += ansi.ResetStyle
			}
			if link := unclosedLink(piece); link != "" {
				piece += linkEnd
				style += link
			}
			rows = append(rows, lead+piece)
			line = line[end:]
			if line == "" {
				break
			}
		}
	}
	return rows
}

// hangingIndent returns the prefix for a line's continuation rows: its indentation and any quote bar.
func hangingIndent(line string, width int) string {
	text := strings.TrimLeft(line, " ")
	spaces := line[:min(len(line)-len(text), width/4)]
	switch {
	case strings.HasPrefix(text, "│ "):
		return spaces + "│ "
	case strings.HasPrefix(text, "• "):
		return spaces + "  "
	}
	return spaces
}

// openStyle returns the style that is still active at the end of text.
func openStyle(text string) string {
	i := strings.LastIndex(text, "\x1b[")
	if i < 0 {
		return ""
	}
	style := text[i : i+strings.IndexByte(text[i:], 'm')+1]
	if style == ansi.ResetStyle || style == "\x1b[0m" {
		return ""
	}
	return style
}

// boxMargin is the number of columns that a box's border and padding take on each side.
const boxMargin = 2

// box draws a border around lines. It avoids Lip Gloss, which measures by grapheme cluster regardless of the terminal.
func (r textMeasurer) box(title string, lines []string, width int, paint func(string) string) []string {
	b := lipgloss.RoundedBorder()
	if title != "" {
		title = " " + r.cut(title, width-6) + " "
	}
	rows := []string{paint(b.TopLeft+b.Top) + title + paint(strings.Repeat(b.Top, width-3-r.width(title))+b.TopRight)}
	left := paint(b.Left) + " "
	right := " " + paint(b.Right)
	for _, line := range lines {
		rows = append(rows, left+r.fit(line, width-2*boxMargin)+right)
	}
	return append(rows, paint(b.BottomLeft+strings.Repeat(b.Bottom, width-2)+b.BottomRight))
}
