// Package safe escapes what a terminal would obey. Every name and body passes it before a terminal sees it.
package safe

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Continuation begins every line of a text but its first, so that a newline in a body cannot pose
// as a line of our own.
const Continuation = "\n    "

// Text makes a name or a body fit for a terminal: every byte that could move the cursor, change a
// mode or turn the reading direction becomes a visible escape. It is the one road from other
// people's text to a screen; what comes out keeps its meaning for a reader, and none for a terminal.
func Text(s string) string {
	if PlainASCII(s) {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, s[i])
		case r == '\n':
			b.WriteString(Continuation)
		case r == '\t':
			b.WriteByte('\t')
		case !Harmless(r):
			b.WriteString(Escape(r))
		default:
			b.WriteString(s[i : i+size])
		}
		i += size
	}
	return b.String()
}

// Escape is how an unprintable rune is shown.
func Escape(r rune) string {
	switch {
	case r < 0x80:
		return fmt.Sprintf(`\x%02x`, r)
	case r < 0x10000:
		return fmt.Sprintf(`\u%04x`, r)
	}
	return fmt.Sprintf(`\U%08x`, r)
}

// Harmless reports whether a terminal may see r. (It does not use package unicode: what is dangerous
// is a short list, not a table that follows the version of Go.)
func Harmless(r rune) bool {
	switch {
	case r < 0x20, r == 0x7f: // C0 with ESC, and DEL
		return false
	case r >= 0x80 && r < 0xa0: // C1: a terminal may take U+009B for ESC [
		return false
	case r == 0x2028, r == 0x2029: // line and paragraph separator
		return false
	case r >= 0x202a && r <= 0x202e, r >= 0x2066 && r <= 0x2069: // bidirectional
		return false
	}
	return r <= utf8.MaxRune
}

// PlainASCII reports whether s has only printable ASCII, and so needs no escapes.
func PlainASCII(s string) bool {
	for i := range len(s) {
		if s[i] < 0x20 || s[i] >= 0x7f {
			return false
		}
	}
	return true
}

// Line is other people's text, safe and on one line of at most limit runes.
func Line(s string, limit int) string {
	s = Text(strings.Join(strings.Fields(s), " "))
	if runes := []rune(s); len(runes) > limit {
		return string(runes[:limit-1]) + "…"
	}
	return s
}
