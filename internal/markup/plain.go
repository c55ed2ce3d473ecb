package markup

import "strings"

// Plain gives the line's text without its formatting. Struck words keep their tildes, or they would read as meant.
// emoji gives the characters for a name such as :tada:.
func (l Line) Plain(emoji func(string) string) string {
	var b strings.Builder
	struck := false
	for _, span := range l.Spans {
		if struck != (span.Style&Struck != 0) {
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
