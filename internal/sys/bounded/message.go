package bounded

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Error messages quote their input in hundreds of places, some of them in libraries, so each program shortens its
// messages where it prints them.

const (
	// maxLineBytes leaves room for the longest lines that users need whole: commands with a token, and a CA's links.
	maxLineBytes    = 3000
	keptLineBytes   = 200
	maxMessageBytes = 16 << 10
	keptBytes       = 1000
)

// Message shortens an error message that repeats a long input. It keeps both ends of the message and of each line,
// because they say what was being done and what went wrong.
func Message(text string) string {
	if len(text) <= maxLineBytes {
		return text
	}
	var short strings.Builder
	for line := range strings.Lines(text) {
		short.WriteString(omitMiddle(line, maxLineBytes, keptLineBytes))
	}
	return omitMiddle(short.String(), maxMessageBytes, keptBytes)
}

// omitMiddle reduces a text that is longer than limit to about keep bytes at each end.
func omitMiddle(text string, limit, keep int) string {
	if len(text) <= limit {
		return text
	}
	from := runeStart(text, keep)
	to := runeStart(text, len(text)-keep)
	return fmt.Sprintf("%s[%d bytes omitted]%s", text[:from], to-from, text[to:])
}

// runeStart moves an offset back to the start of its character, if the text is valid there.
func runeStart(text string, offset int) int {
	for back := range utf8.UTFMax {
		if utf8.RuneStart(text[offset-back]) {
			return offset - back
		}
	}
	return offset
}
