package chatmodel

import (
	"slices"
	"strings"
)

// This file models link previews, as specified in docs/reference/message-syntax.md. It knows only the well-formed
// previews that workloads send.

const previewImageLine = "\n[file: link-preview.jpg]"

const previewLead = "\n[preview] "

// withoutPreview returns a body without the lines of its preview.
func withoutPreview(body string) string {
	text, rest, _ := strings.Cut(body, previewLead)
	if _, files, hasFiles := strings.Cut(rest, "\n"); hasFiles {
		return text + strings.TrimPrefix("\n"+files, previewImageLine)
	}
	return text
}

func hasPreviewImage(body string) bool {
	return strings.Contains(body, previewLead) && strings.Contains(body, "`"+previewImageLine)
}

// previewImage returns the attachment that belongs to a message's preview at a log position, or nil. msg may be nil.
func (msg *Message) previewImage(pos uint64) *File {
	if msg == nil || !hasPreviewImage(msg.At(pos).Body) {
		return nil
	}
	first := firstMatch(msg.files, func(f *File) bool { return f.has(pos) })
	return valueIf(first != nil && first.file.Name == "link-preview.jpg", first)
}

// keywordText returns the part of a body in which keywords count.
func (m *Model) keywordText(body string) string {
	if m.stamp.Level < levelLinkPreviews {
		return body
	}
	return withoutPreview(body)
}

// withoutStalePreview returns the body that an edit stores. A preview needs its link, and an image needs its preview.
func (m *Model) withoutStalePreview(e *Entry, body string) string {
	text, rest, hasPreview := strings.Cut(body, previewLead)
	link, _, _ := strings.Cut(rest, " ")
	switch {
	case m.stamp.Level < levelLinkPreviews:
	case hasPreview && !slices.Contains(strings.Fields(text), link):
		return withoutPreview(body)
	case !hasPreview && e.Evidence.Message != nil:
		if msg := m.MessageOf(e.Evidence.Message.Index); msg != nil && hasPreviewImage(msg.At(Now).Body) {
			return strings.Replace(body, previewImageLine, "", 1)
		}
	}
	return body
}

// dropStalePreviewImage removes the image of a message's preview if the text that will replace it has none.
func (m *Model) dropStalePreviewImage(msg *Message, body string) {
	if image := msg.previewImage(Now); m.stamp.Level >= levelLinkPreviews && !strings.Contains(body, previewImageLine) {
		m.removeFiles(func(f *File) bool { return f == image })
	}
}
