package serve

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"time"

	"parley/cmd/parleyd/internal/cli"
)

// logWriter is a non-blocking line writer, so that a server keeps running if its log is read slowly or not at all. When
// its queue is full it drops lines, and later reports how many.
type logWriter struct {
	w             io.Writer
	droppedNotice func(lines int) []byte // formats the line that reports dropped lines
	queue         chan logLine
	done          chan struct{} // closed once the queue is drained after close

	mu      sync.Mutex // guards dropped and closed
	dropped int        // lines dropped since the last one was queued
	closed  bool
}

type logLine struct {
	text          []byte
	droppedBefore int // lines dropped immediately before this one
}

const (
	logQueueLines   = 1024        // lines buffered for a slow reader
	logFlushTimeout = time.Second // how long close waits for a slow reader
)

func newLogWriter(w io.Writer, missing func(lines int) []byte) *logWriter {
	cli.OutliveBrokenPipes()
	l := &logWriter{w: w, droppedNotice: missing, queue: make(chan logLine, logQueueLines), done: make(chan struct{})}
	// The goroutine exits after close, or with the process if the reader is stuck.
	go l.run()
	return l
}

// Write queues b, which must be a whole line. It never blocks or fails.
func (l *logWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return len(b), nil
	}
	select {
	case l.queue <- logLine{bytes.Clone(b), l.dropped}:
		l.dropped = 0
	default:
		l.dropped++
	}
	return len(b), nil
}

func (l *logWriter) run() {
	defer close(l.done)
	failed := 0 // consecutive lines that could not be written
	write := func(line logLine) {
		gone := failed + line.droppedBefore
		text := line.text
		if gone > 0 {
			text = append(l.droppedNotice(gone), text...)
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
	write(logLine{droppedBefore: l.dropped}) // the writer is closed, so no lock is needed
}

// close waits up to logFlushTimeout for the queued lines to be written.
func (l *logWriter) close() {
	l.mu.Lock()
	l.closed = true
	close(l.queue)
	l.mu.Unlock()
	select {
	case <-l.done:
	case <-time.After(logFlushTimeout):
	}
}

// unhurried runs a server command with its output passed through logWriters, so that a stalled reader can't
// block it.
func unhurried(io cli.Stdio, missing func(lines int) []byte, run func(cli.Stdio) error) error {
	out := newLogWriter(io.Out, missing)
	log := newLogWriter(io.Err, missing)
	code := cli.Report(run(cli.Stdio{In: io.In, Out: out, Err: log}), log)
	out.close()
	log.close()
	if code == cli.ExitOK {
		return nil
	}
	return &cli.Error{Code: code, Err: errors.New("")} // the error has already been printed
}
