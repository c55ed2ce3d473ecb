package markup

import "strings"

// Plain returns the line's text without formatting. Struck-through text keeps its tildes, because it would otherwise
// read as if it still applied. emoji returns the characters for a name such as :tada:.
func (l Line) Plain(emoji func(string) string) string {
	var b strings.Builder
	struck := false
	for _, span := range l.Spans {
		if struck != (span.Style&Strikethrough != 0) {
			struck = !struck
			b.WriteByte('~')
		}
		if span.Kind == Emoji {
			span.Text = emoji(span.Text)
		}
		b.WriteString(span.Text)
	}
	if struck {
		b.WriteByte('~')
	}
	return b.String()
}
