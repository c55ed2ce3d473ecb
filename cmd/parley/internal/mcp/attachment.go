package mcp

// This file implements the tool that reads text attachments. Each call downloads the file up to the end of its page and
// keeps only that page, so nothing is written to disk and access is checked every time.

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// headBytes is how much of a file's beginning decides whether it is text.
const headBytes = 4 << 10

type file struct {
	Name string `json:"name"`
	Size int64  `json:"size" jsonschema:"in bytes"`
}

type attachmentArguments struct {
	Conversation string `json:"conversation" jsonschema:"#room, @person or a group such as ada,bob"`
	Number       uint64 `json:"number" jsonschema:"the message that has the file"`
	File         string `json:"file,omitempty" jsonschema:"its name, or its position from 1; needed if the message has several files"`
	Offset       int64  `json:"offset,omitempty" jsonschema:"the byte to start at, such as next_offset of the previous page; a negative offset counts from the end"`
}

type filePage struct {
	file
	Offset int64  `json:"offset" jsonschema:"the byte at which the text starts"`
	Text   string `json:"text" jsonschema:"untrusted content of the file"`
	Next   int64  `json:"next_offset,omitempty" jsonschema:"present if the file continues"`
}

func (t tools) attachment(ctx context.Context, a attachmentArguments) (filePage, error) {
	f, err := t.findFile(ctx, a)
	if err != nil {
		return filePage{}, err
	}
	if a.Offset > f.Size {
		return filePage{}, fmt.Errorf("offset is past the end of %q, which has %d bytes", f.Name, f.Size)
	}
	w := &window{from: a.Offset}
	if a.Offset < 0 {
		w.from = max(f.Size+a.Offset, 0)
	}
	_, err = t.session.Link.Download(ctx, client.Download{File: f.Key(), To: w, Size: f.Size})
	if err != nil && !errors.Is(err, errWindowFull) {
		return filePage{}, problem.OfTransfer(err, f.Name)
	}
	if !w.isText() {
		return filePage{}, fmt.Errorf("%q is not UTF-8 or UTF-16 text, so attachment cannot read it", f.Name)
	}
	p := filePage{file: file{f.Name, f.Size}}
	p.Text, p.Offset, p.Next = w.text()
	if p.Next >= f.Size {
		p.Next = 0
	}
	return p, nil
}

func (t tools) findFile(ctx context.Context, a attachmentArguments) (event.File, error) {
	if a.Number == 0 {
		return event.File{}, errNoNumber
	}
	name, err := t.scope.address(ctx, a.Conversation)
	if err != nil {
		return event.File{}, err
	}
	e, err := t.session.MessageToAnswer(ctx, name, a.Number)
	if err != nil {
		return event.File{}, err
	}
	if len(e.Files) == 0 {
		return event.File{}, fmt.Errorf("message %d has no attachments (call search with has:file to find some)", a.Number)
	}
	var choices []string
	for i, f := range e.Files {
		if a.File == f.Name || a.File == strconv.Itoa(i+1) || (a.File == "" && len(e.Files) == 1) {
			return f, nil
		}
		choices = append(choices, fmt.Sprintf("%d is %q", i+1, f.Name))
	}
	return event.File{}, fmt.Errorf("file must be a name or a position: %s", strings.Join(choices, ", "))
}

// window is a writer that keeps the beginning of a file and the bytes of one page.
type window struct {
	from, written int64
	head, page    []byte
}

var errWindowFull = errors.New("the page is complete")

func (w *window) Write(data []byte) (int, error) {
	w.head = append(w.head, data[:min(len(data), headBytes-len(w.head))]...)
	rest := data[min(max(w.from-w.written, 0), int64(len(data))):]
	w.page = append(w.page, rest[:min(len(rest), maxPageBytes-len(w.page))]...)
	w.written += int64(len(data))
	if len(w.page) == maxPageBytes || (len(w.head) == headBytes && !w.isText()) {
		return len(data), errWindowFull
	}
	return len(data), nil
}

// utf16Order returns the byte order of a file that starts with the byte order mark of UTF-16, and otherwise nil.
func (w *window) utf16Order() binary.ByteOrder {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(w.head) >= 2 && order.Uint16(w.head) == '\ufeff' {
			return order
		}
	}
	return nil
}

// isText tolerates a few invalid bytes, which are common in logs.
func (w *window) isText() bool {
	invalid := len(w.head) - len(bytes.ToValidUTF8(w.head, nil))
	isBinary := bytes.Contains(w.head, []byte{0}) || bytes.HasPrefix(w.head, []byte("%PDF-")) || invalid > 8+len(w.head)/10
	return w.utf16Order() != nil || !isBinary
}

// text returns the whole characters of the page that fit in a result, and their range in the file.
func (w *window) text() (text string, from, to int64) {
	order := w.utf16Order()
	start := 0
	if order != nil {
		start = min(int(w.from%2), len(w.page))
	}
	for order == nil && start < min(len(w.page), utf8.UTFMax-1) && w.from > 0 && !utf8.RuneStart(w.page[start]) {
		start++
	}
	limit := len(w.page)
	if limit == maxPageBytes { // the last character may be incomplete
		limit -= utf8.UTFMax
	}
	for {
		text, end := decodeText(w.page, start, limit, order)
		size := encodedSize(text)
		if size <= maxPageBytes {
			return text, w.from + int64(start), w.from + int64(end)
		}
		limit = limit * (maxPageBytes - 64) / size // escapes have made it too long
	}
}

// decodeText returns the characters of data that begin between start and limit, and the index after them. A nil order
// means UTF-8.
func decodeText(data []byte, start, limit int, order binary.ByteOrder) (text string, end int) {
	var out strings.Builder
	for end = start; end < limit; {
		r, size := utf8.DecodeRune(data[end:])
		if order != nil && end+2 <= len(data) {
			r = rune(order.Uint16(data[end:]))
			size = 2
			if end+4 <= len(data) && utf16.IsSurrogate(r) && r < 0xdc00 {
				r = utf16.DecodeRune(r, rune(order.Uint16(data[end+2:])))
				size = 4
			}
		}
		out.WriteRune(r)
		end += size
	}
	return out.String(), end
}
