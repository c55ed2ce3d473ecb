package gauge

import (
	"fmt"
	"os"
	"strings"

	"parley/internal/sys/bounded"
)

// Paste puts text into a page, between the lines <!-- name --> and <!-- /name -->, in place of what was
// there: figures that a command writes are never copied by hand.
func Paste(path, name, text string) error {
	page, err := bounded.ReadFile(path, bounded.Record)
	if err != nil {
		return err
	}
	head, rest, begun := strings.Cut(string(page), "<!-- "+name+" -->\n")
	_, tail, ended := strings.Cut(rest, "<!-- /"+name+" -->\n")
	if !begun || !ended {
		return fmt.Errorf("%s has no lines <!-- %s --> and <!-- /%s -->", path, name, name)
	}
	whole := head + "<!-- " + name + " -->\n\n" + strings.TrimSpace(text) + "\n\n<!-- /" + name + " -->\n" + tail
	return os.WriteFile(path, []byte(whole), 0o644)
}
