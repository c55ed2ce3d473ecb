// Package textio decodes text from pipes, terminals and files, so that parley and parleyd treat encodings and line
// endings the same way. It never waits for more than one line of input. To read a small file in full, use package
// textfile.
package textio

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/term"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Reader reads text as people's programs write it: UTF-8, or UTF-16 with a byte-order mark as Windows has it. Lines
// end with LF or CRLF.
type Reader struct {
	source io.Reader
	in     *bufio.Reader // nil until the first read, which waits for somebody to write
	unread []string      // lines that come before those of in
}

// MaxBytes is how much of one line, or of a whole text, is kept: more than any message may have.
const MaxBytes = 256 << 10

// NewReader returns a Reader. It reads nothing from source before it is asked for text.
func NewReader(source io.Reader) *Reader { return &Reader{source: source} }

// begin looks for a byte-order mark. Only a byte that can begin one has it wait for the next.
func (r *Reader) begin() {
	if r.in != nil {
		return
	}
	r.in = bufio.NewReader(r.source)
	if first, _ := r.in.Peek(1); len(first) == 1 && first[0] >= 0xef {
		r.in = bufio.NewReader(transform.NewReader(r.in, unicode.BOMOverride(transform.Nop)))
	}
}

// Line reads a line, without its end. What is too long for anything is cut, and still too long.
func (r *Reader) Line() (string, error) {
	if len(r.unread) > 0 {
		line := r.unread[0]
		r.unread = r.unread[1:]
		return line, nil
	}
	r.begin()
	var line []byte
	for {
		part, err := r.in.ReadSlice('\n')
		if len(line) < MaxBytes {
			line = append(line, part...)
		}
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case err == io.EOF && len(line) > 0:
			err = nil
		}
		return strings.TrimSuffix(strings.TrimSuffix(string(line), "\n"), "\r"), err
	}
}

// Password reads the next line that is not empty. A byte-order mark can begin any line where files were concatenated.
func (r *Reader) Password() (line string, err error) {
	for line == "" && err == nil {
		line, err = r.Line()
		line = strings.TrimPrefix(line, "\ufeff")
	}
	return line, err
}

// Unread gives lines back, for the next reads.
func (r *Reader) Unread(lines []string) {
	r.unread = append(lines[:len(lines):len(lines)], r.unread...)
}

// All reads to the end. What is too long for anything is cut, and still too long.
func (r *Reader) All() (string, error) {
	r.begin()
	data, err := io.ReadAll(io.LimitReader(r.in, MaxBytes))
	text := strings.Join(append(r.unread, string(data)), "\n")
	r.unread = nil
	return UnixLines(text), err
}

// IsTerminal reports whether a person types or pastes the text.
func (r *Reader) IsTerminal() bool {
	f, ok := r.source.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Pending reports whether more text, or its end, arrives within a time. A source that is no file always has more.
func (r *Reader) Pending(within time.Duration) bool {
	f, isFile := r.source.(*os.File)
	if !isFile {
		return true
	}
	hasBuffered := len(r.unread) > 0 || (r.in != nil && r.in.Buffered() > 0)
	if hasBuffered || readable(f, within) {
		return true
	}
	// A terminal holds back a line until it ends, and the last line of a paste often does not. Raw mode shows it.
	before, err := term.MakeRaw(int(f.Fd()))
	if err != nil {
		return false
	}
	defer term.Restore(int(f.Fd()), before)
	return readable(f, 0)
}

// Discard drops all text until none arrives within a time.
func (r *Reader) Discard(within time.Duration) {
	r.begin()
	for r.unread = nil; r.Pending(within); {
		if _, err := r.in.Peek(1); err != nil {
			return
		}
		_, _ = r.in.Discard(r.in.Buffered()) // cannot fail
	}
}

// UnixLines ends lines as Unix does, and the last one not at all.
func UnixLines(s string) string {
	s = strings.ReplaceAll(s, "\r\n", "\n")
	return strings.TrimSuffix(strings.TrimSuffix(s, "\n"), "\r")
}

// Check finds what is no text. fault is empty, or completes a sentence such as "the password …".
func Check(s string) (fault, hint string) {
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
