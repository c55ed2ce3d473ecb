// Package textfile turns the bytes of a file into text. A file is UTF-8, unless a byte order mark says that it is
// UTF-16. No encoding is guessed. For terminals and pipes, use package textio.
package textfile

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNUL means that a file contains a NUL byte, which text never does.
var ErrNUL = errors.New("the file contains NUL bytes, as UTF-16 without a byte order mark does. Save it as UTF-8")

// NewReader returns a reader that strips a byte order mark and converts UTF-16 to UTF-8. It leaves invalid UTF-8
// unchanged, so that the caller can report it. Its first read waits for three bytes, or the end of r.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Decode returns the text of a whole file, with LF line endings. It also strips a byte order mark at the start of a
// line, which results from concatenating files. The only error is ErrNUL, and the text is returned with it.
func Decode(data []byte) (string, error) {
	data, _ = io.ReadAll(NewReader(bytes.NewReader(data))) // neither reader can fail
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))
	text = strings.ReplaceAll(text, "\n\ufeff", "\n")
	if strings.Contains(text, "\x00") {
		return text, ErrNUL
	}
	return text, nil
}
