package serve

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"time"

	"parley/cmd/parleyd/internal/cli"
)

// logWriter writes lines, and never waits for who reads them: a server goes on if its log is read slowly, or by nobody.
// Lines for which there is no room are left out, and the next one says how many.
type logWriter struct {
	w       io.Writer
	missing func(lines int) []byte // a line that says so
	queue   chan logLine
	done    chan struct{} // closed when all is written, after close

	mu     sync.Mutex // for those who write
	lost   int        // lines since the last that found room
	closed bool
}

type logLine struct {
	text []byte
	lost int // so many before it
}

const (
	logLines  = 1024        // wait for a slow reader
	lastWords = time.Second // is how long the end of a program waits for one
)

func newLogWriter(w io.Writer, missing func(lines int) []byte) *logWriter {
	cli.OutliveBrokenPipes()
	l := &logWriter{w: w, missing: missing, queue: make(chan logLine, logLines), done: make(chan struct{})}
	go l.run() // ends after close, or with the process if nobody reads
	return l
}

// Write takes a whole line.
func (l *logWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return len(b), nil
	}
	select {
	case l.queue <- logLine{bytes.Clone(b), l.lost}:
		l.lost = 0
	default:
		l.lost++
	}
	return len(b), nil
}

func (l *logWriter) run() {
	defer close(l.done)
	failed := 0 // lines in a row that could not be written
	write := func(line logLine) {
		gone := failed + line.lost
		text := line.text
		if gone > 0 {
			text = append(l.missing(gone), text...)
		}
		failed = 0
		if len(text) > 0 {
			if _, err := l.w.Write(text); err != nil {
				failed = gone + 1
			}
		}
	}
	for line := range l.queue {
		write(line)
	}
	write(logLine{lost: l.lost}) // nobody changes it any more
}

// close waits a moment until all is written.
func (l *logWriter) close() {
	l.mu.Lock()
	l.closed = true
	close(l.queue)
	l.mu.Unlock()
	select {
	case <-l.done:
	case <-time.After(lastWords):
	}
}

// unhurried runs a command that serves others, so that nobody who only reads what it says can stop it.
func unhurried(io cli.Stdio, missing func(lines int) []byte, run func(cli.Stdio) error) error {
	out := newLogWriter(io.Out, missing)
	log := newLogWriter(io.Err, missing)
	code := cli.Report(run(cli.Stdio{In: io.In, Out: out, Err: log}), log)
	out.close()
	log.close()
	if code == cli.ExitOK {
		return nil
	}
	return &cli.Error{Code: code, Err: errors.New("")} // it is said already
}
