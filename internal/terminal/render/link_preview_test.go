package render

import (
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/safe"
)

const (
	previewLink  = "https://a.example/x"
	previewLines = "\n[preview] " + previewLink + " `The\x1b plan` `More`\n[file: link-preview.jpg]"
)

var withPreview = event.Event{Body: previewLink + previewLines, Files: []event.File{{Name: chat.PreviewImageName}}}

// A link preview is one safe line that starts with the real host. Excerpts omit it.
func TestPreviewIsOneLine(t *testing.T) {
	p := Painter{HumanReadable: true}
	want := previewLink + safe.Continuation + "[a.example: " + safe.Text("The\x1b plan") + "]"
	if got := p.Body(withPreview.Body, withPreview.Files); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := p.Excerpt(withPreview.Body); got != previewLink {
		t.Errorf("the excerpt is %q", got)
	}
}

// An edit in a terminal starts from the typed text, and keeps the preview only with its link.
func TestEditKeepsPreviewWithLink(t *testing.T) {
	if got := withPreview.TypedText(); got != previewLink {
		t.Errorf("the typed text is %q", got)
	}
	for text, want := range map[string]string{
		"see " + previewLink: "see " + previewLink + "\n[preview] " + previewLink + " `The plan` `More`\n[file: link-preview.jpg]",
		"never mind":         "never mind",
		"":                   "",
	} {
		if got, _ := withPreview.EditedBody(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
