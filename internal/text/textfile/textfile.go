// Package textfile turns the bytes of a file into text. A file is UTF-8, unless a byte order mark says that it is
// UTF-16. No encoding is guessed. For terminals and pipes, use package textio.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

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

// Check looks for NUL bytes and invalid UTF-8. problem is empty if there are none, and otherwise completes a sentence
// such as "the password …".
func Check(s string) (problem, hint string) {
	at := len(s)
	for i, r := range s {
		if r == 0 || (r == utf8.RuneError && !strings.HasPrefix(s[i:], "\uFFFD")) {
			at = i
			break
		}
	}
	if at == len(s) {
		return "", ""
	}
	before := s[:at]
	column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:]) + 1
	where := fmt.Sprintf("character %d", column)
	if strings.Contains(s, "\n") {
		where = fmt.Sprintf("line %d, %s", strings.Count(before, "\n")+1, where)
	}
	if s[at] == 0 {
		return fmt.Sprintf("has a NUL byte (%s)", where),
			"if it is UTF-16 without a byte-order mark: iconv -f UTF-16LE -t UTF-8"
	}
	return fmt.Sprintf("is not UTF-8: byte 0x%02x (%s)", s[at], where), "if it is Latin-1: iconv -f LATIN1 -t UTF-8"
}
