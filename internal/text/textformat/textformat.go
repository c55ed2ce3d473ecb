// Package textformat formats values for messages, in the same way for a server and for its commands.
package textformat

import (
	"fmt"
	"strings"
	"unicode"
)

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

// Bytes returns a rounded size, such as "2.5 MiB".
func Bytes(n int64) string {
	for i, unit := range []string{"TiB", "GiB", "MiB", "KiB"} {
		if size := int64(1) << (40 - 10*i); n >= size {
			return fmt.Sprintf("%.1f %s", float64(n)/float64(size), unit)
		}
	}
	return fmt.Sprintf("%d B", n)
}

// Files returns a text such as "2 files".
func Files(n int64) string {
	if n == 1 {
		return "1 file"
	}
	return fmt.Sprint(n, " files")
}

// FilesAndBytes returns a text such as "1 file (200 B)".
func FilesAndBytes(n, bytes int64) string { return fmt.Sprintf("%s (%s)", Files(n), Bytes(bytes)) }

// AndMore returns the text that follows the one example of a list with n further items.
func AndMore(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" (and %d more)", n)
}
