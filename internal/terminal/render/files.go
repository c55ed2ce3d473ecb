package render

import (
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/safe"
)

// Body is like Text, for a message that may have attachments. Human-readable output lists each attachment with its
// size, and scripts get the body unchanged.
func (p Painter) Body(body string, files []event.File) string { return p.withFiles(body, files, false) }

func (p Painter) withFiles(body string, files []event.File, stressed bool) string {
	if !p.HumanReadable {
		return p.text(body, stressed)
	}
	body, files, preview := event.CutPreview(body, files)
	if len(files) == 0 && preview.URL == "" {
		return p.text(body, stressed)
	}
	var rows []string
	if text, _ := event.CutFiles(body, files); text != "" {
		rows = append(rows, p.text(text, stressed))
	}
	if preview.URL != "" {
		rows = append(rows, PreviewLine(preview))
	}
	for _, f := range files {
		rows = append(rows, fmt.Sprintf("[file: %s, %s]", FileName(f), FileSize(f)))
	}
	return strings.Join(rows, safe.Continuation)
}

const maxPreviewTitleRunes = 100

// PreviewLine returns a link preview as one line. The host comes first, because the sender can forge the title.
func PreviewLine(p chat.LinkPreview) string {
	return fmt.Sprintf("[%s: %s]", p.Host(), safe.Line(p.Title, maxPreviewTitleRunes))
}

// FileName returns a file's name, escaped to fit on one line.
func FileName(f event.File) string { return safe.Text(strings.ReplaceAll(f.Name, "\n", `\n`)) }

// FileSize returns a file's formatted size, or "lost".
func FileSize(f event.File) string {
	if f.Lost {
		return "lost"
	}
	return format.Size(f.Size)
}

// FileJSON is the JSON object for a listed or downloaded attachment.
type FileJSON struct {
	V    int    `json:"v"`
	T    string `json:"t"` // always "file"
	Conv string `json:"conv"`
	Seq  uint64 `json:"seq"`
	From string `json:"from"`
	At   string `json:"at"`
	event.File
	Path string `json:"path,omitempty"` // where it was saved
}

// FileObject returns the JSON object for an attachment of message e.
func FileObject(e *event.Event, f event.File, path string) FileJSON {
	return FileJSON{1, "file", format.Address(e.Peer()), e.Seq, e.Author(), TimeJSON(e.Date), f, path}
}
