package process

import (
	"bytes"
	"io"
	"os"
)

// OpenLog opens a file for a process's output, and appends to the output of earlier runs. The caller can close the file
// once the process has started, because the process has its own descriptor.
func OpenLog(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
}

// LineWriter returns a writer that calls onLine for each complete line, without its newline, so that the output of
// several processes doesn't interleave.
func LineWriter(onLine func(line []byte)) io.Writer { return &lineWriter{onLine: onLine} }

type lineWriter struct {
	onLine  func(line []byte)
	partial []byte
}

func (w *lineWriter) Write(b []byte) (int, error) {
	w.partial = append(w.partial, b...)
	for {
		line, rest, whole := bytes.Cut(w.partial, []byte("\n"))
		if !whole {
			return len(b), nil
		}
		w.onLine(line)
		w.partial = rest
	}
}
