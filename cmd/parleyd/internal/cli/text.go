package cli

import (
	"fmt"
	"strings"
	"unicode"
)

// Either returns a if yes is true, and b otherwise.
func Either(yes bool, a, b string) string {
	if yes {
		return a
	}
	return b
}

// OneLine replaces control characters and invalid UTF-8, so that text containing file paths is safe for protobuf
// strings and terminals.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "?"))
}

// CountOfFiles returns a text such as "2 files".
func CountOfFiles(n int64) string { return fmt.Sprint(n, Either(n == 1, " file", " files")) }

// AmountOfFiles returns a text such as "1 file (200 B)".
func AmountOfFiles(n, bytes int64) string {
	return fmt.Sprintf("%s (%s)", CountOfFiles(n), Size(bytes).Rounded())
}
