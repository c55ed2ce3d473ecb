package cli

import "parley/internal/textformat"

// Either returns a if yes is true, and b otherwise.
func Either(yes bool, a, b string) string {
	if yes {
		return a
	}
	return b
}

// The commands' names for the functions of package textformat.
var (
	OneLine       = textformat.OneLine
	CountOfFiles  = textformat.Files
	AmountOfFiles = textformat.FilesAndBytes
)
