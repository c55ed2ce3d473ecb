package tui

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"

	"charm.land/lipgloss/v2"
	"github.com/charmbracelet/x/ansi"

	"parley/cmd/parley/internal/safe"
)

// The styles use only attributes and the terminal's own palette. Nothing is told by colour alone.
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

// painter renders a style once, and puts its sequences around each line that it is given. Render would also measure
// the line, and a frame has hundreds.
func painter(style lipgloss.Style) func(line string) string {
	on, off, _ := strings.Cut(style.Render("x"), "x")
	return func(line string) string { return on + line + off }
}

const boldOn = "\x1b[1m"

// throughout gives an attribute to a text that has styles of its own, each of which ends by resetting all.
func throughout(attribute, text string) string {
	text = strings.ReplaceAll(text, "\x1b[0m", ansi.ResetStyle)
	return attribute + strings.ReplaceAll(text, ansi.ResetStyle, ansi.ResetStyle+attribute) + ansi.ResetStyle
}

const tabSpaces = "    "

// oneLine makes other people's text safe for a single row.
func oneLine(text string) string { return safe.Line(text, 1000) }

// ruler measures text as the terminal does: by code points, or by whole characters if it has reported that it can.
// Its texts are safe, and may have styles and hyperlinks.
type ruler struct{ method ansi.Method }

// next splits off a style or a character. shown is what the terminal gets for it.
func (r ruler) next(text string) (shown string, size, width int) {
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
	case strings.HasPrefix(text, "──"): // frames and dividers are much of a screen
		return "─", len("─"), 1
	}
	character, width := ansi.FirstGraphemeCluster(text, r.method)
	shown = character
	if r.method == ansi.WcWidth {
		character = firstJoined(character)
		shown = plainEmoji(character)
		width = r.method.StringWidth(shown)
	}
	if width == 0 { // it would join whatever stands before it
		shown = ""
	}
	return shown, len(character), width
}

// sequenceSize measures the style, or the start or end of a hyperlink, that a text begins with.
func sequenceSize(text string) int {
	if strings.HasPrefix(text, linkStart) {
		return max(1, strings.IndexByte(text, '\a')+1)
	}
	return max(1, strings.IndexByte(text, 'm')+1)
}

// firstJoined splits an emoji that is joined from several, so that 👩‍💻 is shown as 👩💻.
func firstJoined(character string) string {
	_, rest, _ := strings.Cut(character, "\u200d")
	first, _ := utf8.DecodeRuneInString(character)
	second, _ := utf8.DecodeRuneInString(rest)
	if unicode.Is(unicode.So, first) && unicode.Is(unicode.So, second) {
		return character[:len(character)-len(rest)]
	}
	return character
}

// plainEmoji reduces an emoji of several code points to its first, and a flag to its letters. Terminals give ❤️ one
// column or two, and 👍🏽 two or four, but they agree about ❤ and 👍. Letters keep their marks.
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

// take gives as much of a text as fits, and its width.
func (r ruler) take(text string, limit int) (shown string, width int, whole bool) {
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

func (r ruler) width(text string) (width int) {
	for text != "" {
		_, size, w := r.next(text)
		text = text[size:]
		width += w
	}
	return width
}

// cut shortens a text that is wider than limit.
func (r ruler) cut(text string, limit int) string {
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

// fit makes a text exactly so wide.
func (r ruler) fit(text string, width int) string {
	shown, used, whole := r.take(text, width)
	if !whole {
		shown = r.cut(text, width)
		used = r.width(shown)
	}
	return shown + strings.Repeat(" ", max(0, width-used))
}

// spread puts two texts at the ends of a row. The left one gives way.
func (r ruler) spread(left, right string, width int) string {
	right = r.cut(right, width)
	return r.fit(left, width-r.width(right)) + right
}

// rowEnd says how many bytes of a line go into a row. It breaks behind a space if there is one.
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

// wrap breaks a text into rows. Each has its own styles and hyperlinks, because other panes stand between them.
func (r ruler) wrap(text string, width int) (rows []string) {
	for line := range strings.SplitSeq(text, "\n") {
		hang := hangOf(line, width)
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

// hangOf is what stands before the further rows of a line: its indentation, and the bar of a quote.
func hangOf(line string, width int) string {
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

// openStyle is the style that holds at the end of a text.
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

// boxMargin is how many columns a box takes on each side.
const boxMargin = 2

// box draws a frame around lines. Lip Gloss would measure them by whole characters, whatever the terminal does.
func (r ruler) box(title string, lines []string, width int, paint func(string) string) []string {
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
