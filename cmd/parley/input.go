package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// textReader reads text as people's programs write it: UTF-8, or UTF-16 with a byte-order mark as Windows has it; lines
// end with LF or CRLF. Whatever parley reads as text comes through it: messages, passwords, the configuration.
type textReader struct {
	source io.Reader
	in     *bufio.Reader // nil until the first read, which waits for somebody to write
}

// mostText is how much of one line, or of a whole message, is kept: more than any message may have.
const mostText = 256 << 10

func newTextReader(source io.Reader) *textReader { return &textReader{source: source} }

// begin looks for a byte-order mark. Only a byte that can begin one has it wait for the next.
func (r *textReader) begin() {
	if r.in != nil {
		return
	}
	r.in = bufio.NewReader(r.source)
	if first, _ := r.in.Peek(1); len(first) == 1 && first[0] >= 0xef {
		r.in = bufio.NewReader(transform.NewReader(r.in, unicode.BOMOverride(transform.Nop)))
	}
}

// line reads a line, without its end. What is too long for anything is cut, and still too long.
func (r *textReader) line() (string, error) {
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

// all reads to the end. What is too long for anything is cut, and still too long.
func (r *textReader) all() (string, error) {
	r.begin()
	data, err := io.ReadAll(io.LimitReader(r.in, mostText))
	return unixLines(string(data)), err
}

// unixLines ends lines as Unix does, and the last one not at all.
func unixLines(s string) string {
	s = strings.ReplaceAll(s, "\r\n", "\n")
	return strings.TrimSuffix(strings.TrimSuffix(s, "\n"), "\r")
}

// checkText finds what is no text, and says where. what is whatever s is to be.
func checkText(what, s string) *problem {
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
	p := refusal(0, "E_BAD_TEXT", details{}).local()
	before := s[:at]
	column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:]) + 1
	where := fmt.Sprintf("character %d", column)
	if line := strings.Count(before, "\n") + 1; line > 1 || strings.Contains(s, "\n") {
		where = fmt.Sprintf("line %d, %s", line, where)
	}
	if s[at] == 0 {
		p.text = fmt.Sprintf("%s has a NUL byte (%s)", what, where)
		p.hint = "if it is UTF-16 without a byte-order mark: iconv -f UTF-16LE -t UTF-8"
		return p
	}
	p.text = fmt.Sprintf("%s is not UTF-8: byte 0x%02x (%s)", what, s[at], where)
	p.hint = "if it is Latin-1: iconv -f LATIN1 -t UTF-8"
	return p
}

// checkBody finds what no cluster takes, before anything is sent. The servers' own limit is lower.
func checkBody(body string) error {
	switch {
	case body == "":
		return refusal(0, "E_EMPTY", details{}).local()
	case len(body) > 64<<10:
		return refusal(0, "E_TOO_LARGE", details{}).local()
	}
	if p := checkText("the message", body); p != nil {
		return p
	}
	return nil
}
