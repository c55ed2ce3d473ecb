package event

import "parley/core/chat"

// CutPreview returns a message's body and attachments without its link preview. The preview's URL is empty if there is
// none.
func CutPreview(body string, files []File) (string, []File, chat.LinkPreview) {
	rest, preview, _ := chat.CutPreview(body)
	if preview.HasImage && len(files) > 0 && files[0].Name == chat.PreviewImageName {
		files = files[1:]
	}
	return rest, files, preview
}

// TypedText returns the text that the author wrote, without the lines of the link preview and the attachments.
func (e *Event) TypedText() string {
	text, _ := CutFiles(e.Body, e.Files)
	return chat.WithoutPreview(text)
}

// EditedBody returns the body and attachments that the message has after an edit to text. The link preview stays if its
// link does.
func (e *Event) EditedBody(text string) (string, []File) {
	if _, isWholeBody := CutFiles(text, e.Files); isWholeBody || text == "" {
		return text, e.Files
	}
	_, files, preview := CutPreview(e.Body, e.Files)
	if chat.WithoutPreview(text) == text && preview.IsLinkedIn(text) {
		if kept := text + "\n" + preview.Line(); chat.WithoutPreview(kept) == text {
			return WithFiles(kept, e.Files), e.Files
		}
	}
	return WithFiles(text, files), files
}
