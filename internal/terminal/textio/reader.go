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

	"golang.org/x/term"

	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// Reader reads UTF-8, or UTF-16 with a byte-order mark as Windows programs write it. Lines may end with LF or CRLF.
type Reader struct {
	source io.Reader
	in     *bufio.Reader // created on the first read, because looking for a byte-order mark blocks
	unread []string      // pushed-back lines, returned before those of in

	isInLongLine bool // Line has returned the start of a line, whose rest is still to be skipped
}

// MaxBytes limits how much of a line, or of a whole text, is kept. It exceeds the maximum message size.
const MaxBytes = 256 << 10

// maxSkippedBytes limits the rest of a line that is longer than MaxBytes.
const maxSkippedBytes = 16 << 20

var (
	errEndlessLine = fmt.Errorf("a line is longer than the limit of %d MiB", maxSkippedBytes>>20)
	errOnlyBlank   = fmt.Errorf("the first %d lines are empty", maxLines)
)

// NewReader returns a Reader. It doesn't read from source until text is requested.
func NewReader(source io.Reader) *Reader { return &Reader{source: source} }

// start initialises r.in. The decoder waits for three bytes, which would block on a short answer such as "y\n", so it is
// used only if the first byte could begin a byte-order mark.
func (r *Reader) start() {
	if r.in != nil {
		return
	}
	r.in = bufio.NewReader(r.source)
	if first, _ := r.in.Peek(1); len(first) == 1 && first[0] >= 0xef {
		r.in = bufio.NewReader(textfile.NewReader(r.in))
	}
}

// Line reads a line and strips its terminator. A line longer than MaxBytes is truncated, but remains long enough to
// fail the caller's length check. Line returns it without waiting for its end, which the next call skips to.
func (r *Reader) Line() (string, error) {
	if len(r.unread) > 0 {
		line := r.unread[0]
		r.unread = r.unread[1:]
		return line, nil
	}
	r.start()
	if err := r.skipLongLine(); err != nil {
		return "", err
	}
	var line []byte
	for {
		part, err := r.in.ReadSlice('\n')
		line = append(line, part...)
		switch isPartial := errors.Is(err, bufio.ErrBufferFull); {
		case isPartial && len(line) < MaxBytes:
			continue
		case isPartial:
			r.isInLongLine = true
			return string(line), nil
		case err == io.EOF && len(line) > 0:
			err = nil
		}
		return strings.TrimSuffix(strings.TrimSuffix(string(line), "\n"), "\r"), err
	}
}

func (r *Reader) skipLongLine() error {
	for skipped := 0; r.isInLongLine; {
		if skipped > maxSkippedBytes {
			return errEndlessLine
		}
		part, err := r.in.ReadSlice('\n')
		skipped += len(part)
		if !errors.Is(err, bufio.ErrBufferFull) {
			r.isInLongLine = false
			return err
		}
	}
	return nil
}

// Password reads the next non-empty line. It strips a byte-order mark, which can start any line of concatenated files.
func (r *Reader) Password() (string, error) {
	for range maxLines {
		line, err := r.Line()
		if line = strings.TrimPrefix(line, "\ufeff"); line != "" || err != nil {
			return line, err
		}
	}
	return "", errOnlyBlank
}

// Unread pushes lines back, so that the next reads return them.
func (r *Reader) Unread(lines []string) {
	r.unread = append(lines[:len(lines):len(lines)], r.unread...)
}

// All reads the remaining text. Text longer than MaxBytes is truncated, but remains long enough to fail the caller's
// length check.
func (r *Reader) All() (string, error) {
	r.start()
	if err := r.skipLongLine(); err != nil {
		return "", err
	}
	data, err := bounded.Head(r.in, MaxBytes)
	text := strings.Join(append(r.unread, string(data)), "\n")
	r.unread = nil
	return UnixLines(text), err
}

// IsTerminal reports whether the source is a terminal.
func (r *Reader) IsTerminal() bool {
	f, ok := r.source.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Pending reports whether more input or EOF arrives within the timeout. It always returns true if the source is not an
// *os.File.
func (r *Reader) Pending(within time.Duration) bool {
	f, isFile := r.source.(*os.File)
	if !isFile {
		return true
	}
	hasBuffered := len(r.unread) > 0 || (r.in != nil && r.in.Buffered() > 0)
	if hasBuffered || Readable(f, within) {
		return true
	}
	// A terminal buffers a line until its newline, which the last line of a paste often lacks. Switching to raw mode
	// makes that line readable.
	before, err := term.MakeRaw(int(f.Fd()))
	if err != nil {
		return false
	}
	defer term.Restore(int(f.Fd()), before)
	return Readable(f, 0)
}

// Discard drops input until none arrives within the timeout.
func (r *Reader) Discard(within time.Duration) {
	r.start()
	for r.unread = nil; r.Pending(within); {
		if _, err := r.in.Peek(1); err != nil {
			return
		}
		_, _ = r.in.Discard(r.in.Buffered()) // cannot fail
	}
}

// UnixLines converts CRLF to LF and strips the final line terminator.
func UnixLines(s string) string {
	s = strings.ReplaceAll(s, "\r\n", "\n")
	return strings.TrimSuffix(strings.TrimSuffix(s, "\n"), "\r")
}
