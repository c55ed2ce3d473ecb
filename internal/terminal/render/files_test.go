package render

import (
	"testing"

	"parley/internal/terminal/event"
)

// People get each file once, with its size, also after a released client has edited its line away.
// Programs get the body.
func TestFilesInBody(t *testing.T) {
	files := []event.File{{Name: "*a*@b.png", Size: 1536}, {Name: "c\x1b", Size: 9, Lost: true}}
	shown := "[file: *a*@b.png, 1.5 KiB]\n    [file: c\\x1b, lost]"
	people := Painter{richTerminal: true}.ForHumans()
	for body, want := range map[string]string{
		event.WithFiles("", files): shown, event.WithFiles("look", files): "look\n    " + shown,
		"edited": "edited\n    " + shown,
	} {
		if got := people.Body(body, files); got != want {
			t.Errorf("%q is shown as %q, want %q", body, got, want)
		}
		if got := (Painter{}).Body(body, files); got != (Painter{}).Text(body) {
			t.Errorf("a program gets %q as %q", body, got)
		}
	}
}
