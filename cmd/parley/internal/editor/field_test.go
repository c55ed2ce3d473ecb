package editor

import (
	"strings"
	"testing"
)

// A field cuts, puts back and undoes as readline does. | is the cursor.
func TestFieldKeys(t *testing.T) {
	for keys, want := range map[string]string{
		"ctrl+w":                    "see the |",
		"ctrl+w ctrl+w ctrl+y":      "see the /a/b-c|",
		"ctrl+w left ctrl+w ctrl+y": "see the| ",
		"home alt+d alt+d ctrl+y":   "see the| /a/b-c",
		"alt+b alt+b":               "see the /a/|b-c",
		"alt+backspace":             "see the /a/b-|",
		"backspace ctrl+u ctrl+_":   "see the /a/b-|",
		"ctrl+_ ctrl+_":             "|",
	} {
		var f Field
		f.Insert("see the /a/b-c")
		for name := range strings.FieldsSeq(keys) {
			f.Press(name)
		}
		if got := f.Text()[:f.Pos()] + "|" + f.Text()[f.Pos():]; got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}
