package cli

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/internal/text/textformat"
)

// Either returns a if yes is true, and b otherwise.
func Either(yes bool, a, b string) string {
	if yes {
		return a
	}
	return b
}

// These are short names for the functions of package textformat.
var (
	OneLine       = textformat.OneLine
	CountOfFiles  = textformat.Files
	AmountOfFiles = textformat.FilesAndBytes
)

// Note prints a note. It prefixes a sentence fragment with the program's name, but not a full sentence or a list item.
func Note(w io.Writer, note string) {
	first, _ := utf8.DecodeRuneInString(note)
	if !unicode.IsUpper(first) && first != ' ' && !strings.HasSuffix(note, ".") {
		note = "parleyd: " + note
	}
	fmt.Fprintln(w, note)
}
