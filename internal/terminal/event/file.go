package event

import (
	"encoding/hex"
	"strings"

	"parley/core/chat"
)

// File is a message attachment, as stored in the inbox and printed by --json.
type File struct {
	ID     chat.FileID `json:"id"`
	Name   string      `json:"name"`
	Size   int64       `json:"size"`
	Type   string      `json:"type,omitempty"`
	SHA256 string      `json:"sha256"`
	Width  uint32      `json:"width,omitempty"`
	Height uint32      `json:"height,omitempty"`
	Lost   bool        `json:"lost,omitempty"`
}

// FilesOf converts the files of a message or an upload.
func FilesOf(list ...chat.File) (files []File) {
	for _, f := range list {
		files = append(files, File{f.ID, f.Name, f.Size, f.Type, hex.EncodeToString(f.Sum[:]), f.Width, f.Height,
			f.State == chat.FileLost})
	}
	return files
}

// Key returns the key that identifies the file in a download request.
func (f File) Key() (key chat.FileKey) {
	sum, _ := hex.DecodeString(f.SHA256) // FilesOf produced valid hex
	key.ID = f.ID
	copy(key.Sum[:], sum)
	return key
}

// WithFiles returns a message body that consists of text followed by a line for each attachment.
func WithFiles(text string, files []File) string {
	if len(files) == 0 {
		return text
	}
	names := make([]string, len(files))
	for i, f := range files {
		names[i] = f.Name
	}
	return chat.WithFiles(text, names...)
}

// CutFiles returns body without its trailing attachment lines, and reports whether they were present. An older client
// may have removed them in an edit.
func CutFiles(body string, files []File) (text string, found bool) {
	lines := WithFiles("", files)
	if body == lines {
		return "", true
	}
	if len(files) == 0 {
		return body, false
	}
	return strings.CutSuffix(body, "\n"+lines)
}
