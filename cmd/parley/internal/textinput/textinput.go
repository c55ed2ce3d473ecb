// Package textinput reads text from files and standard input, and refuses what is no text.
package textinput

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"parley/cmd/parley/internal/problem"
)

// Reader reads text as people's programs write it: UTF-8, or UTF-16 with a byte-order mark as Windows has it; lines
// end with LF or CRLF. Whatever parley reads as text comes through it: messages, passwords, the configuration.
type Reader struct {
	source io.Reader
	in     *bufio.Reader // nil until the first read, which waits for somebody to write
}

// mostText is how much of one line, or of a whole message, is kept: more than any message may have.
const mostText = 256 << 10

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
	r.begin()
	var line []byte
	for {
		part, err := r.in.ReadSlice('\n')
		if len(line) < mostText {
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

// All reads to the end. What is too long for anything is cut, and still too long.
func (r *Reader) All() (string, error) {
	r.begin()
	data, err := io.ReadAll(io.LimitReader(r.in, mostText))
	return UnixLines(string(data)), err
}

// UnixLines ends lines as Unix does, and the last one not at all.
func UnixLines(s string) string {
	s = strings.ReplaceAll(s, "\r\n", "\n")
	return strings.TrimSuffix(strings.TrimSuffix(s, "\n"), "\r")
}

// Check finds what is no text, and says where. what is whatever s is to be.
func Check(what, s string) *problem.Error {
	at := len(s)
	for i, r := range s {
		if r == 0 || r == utf8.RuneError && !strings.HasPrefix(s[i:], "\uFFFD") {
			at = i
			break
		}
	}
	if at == len(s) {
		return nil
	}
	p := problem.Refusal(0, "E_BAD_TEXT", problem.Details{}).Local()
	before := s[:at]
	column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:]) + 1
	where := fmt.Sprintf("character %d", column)
	if line := strings.Count(before, "\n") + 1; line > 1 || strings.Contains(s, "\n") {
		where = fmt.Sprintf("line %d, %s", line, where)
	}
	if s[at] == 0 {
		p.Text = fmt.Sprintf("%s has a NUL byte (%s)", what, where)
		p.Hint = "if it is UTF-16 without a byte-order mark: iconv -f UTF-16LE -t UTF-8"
		return p
	}
	p.Text = fmt.Sprintf("%s is not UTF-8: byte 0x%02x (%s)", what, s[at], where)
	p.Hint = "if it is Latin-1: iconv -f LATIN1 -t UTF-8"
	return p
}

// CheckBody finds what no cluster takes, before anything is sent. The servers' own limit is lower.
func CheckBody(body string) error {
	switch {
	case body == "":
		return problem.Refusal(0, "E_EMPTY", problem.Details{}).Local()
	case len(body) > 64<<10:
		return problem.Refusal(0, "E_TOO_LARGE", problem.Details{}).Local()
	}
	if p := Check("the message", body); p != nil {
		return p
	}
	return nil
}
