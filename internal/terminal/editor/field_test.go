package editor

import (
	"strings"
	"testing"
)

// A field cuts, puts back and undoes as readline does. | is the cursor.
func TestFieldActions(t *testing.T) {
	for actions, want := range map[string]string{
		"cut-to-space":                                    "see the |",
		"cut-to-space cut-to-space put-back":              "see the /a/b-c|",
		"cut-to-space left cut-to-space put-back":         "see the| ",
		"line-start cut-next-word cut-next-word put-back": "see the| /a/b-c",
		"word-left word-left":                             "see the /a/|b-c",
		"cut-word":                                        "see the /a/b-|",
		"erase cut-to-start undo":                         "see the /a/b-|",
		"undo undo":                                       "|",
	} {
		var f Field
		f.Insert("see the /a/b-c")
		for name := range strings.FieldsSeq(actions) {
			f.Do(name)
		}
		if got := f.Text()[:f.Pos()] + "|" + f.Text()[f.Pos():]; got != want {
			t.Errorf("%s: got %q, want %q", actions, got, want)
		}
	}
}
