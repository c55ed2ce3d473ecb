package event

import (
	"encoding/hex"
	"strings"

	"parley/core/chat"
)

// File is a file of a message, as the inbox stores it and as --json prints it.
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

// Key is what a download asks for.
func (f File) Key() (key chat.FileKey) {
	sum, _ := hex.DecodeString(f.SHA256) // FilesOf wrote it
	key.ID = f.ID
	copy(key.Sum[:], sum)
	return key
}

// WithFiles is the body of a message with this text and these files.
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

// CutFiles gives a body without the lines that name its files, and says whether it ends with them. A released client
// may have edited them away.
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
