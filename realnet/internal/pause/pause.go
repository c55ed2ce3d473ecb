// Package pause records diagnostics for long server pauses: a log line that identifies the slow operation, and an
// execution trace of the preceding seconds. The trace comes from Go's flight recorder, which costs a few percent of CPU
// time and therefore runs only on request or for a while after a first pause.
package pause

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/trace"
	"time"
)

const (
	// Threshold is the shortest pause that is reported.
	Threshold = time.Second
	// ManyClients is the number of clients that take roughly one second (Threshold) to reconnect to a new leader. Losing
	// leadership with that many clients counts as a long pause.
	ManyClients = 500

	checkInterval    = Threshold / 4
	recordAfterPause = time.Hour   // how long the flight recorder runs after a pause
	minTraceInterval = time.Minute // limits the extra load on a disk that may already be slow
	traceWindow      = 5 * time.Second
	maxTraceBytes    = 16 << 20
	maxTraceFiles    = 3
)

// Watch detects and reports the pauses of one server.
type Watch struct {
	dir     string
	log     *slog.Logger
	tracing Tracing
	pauses  chan pauseEvent

	// The remaining fields are used only by Run.
	recorder  *trace.FlightRecorder // nil while not recording
	lastPause time.Time             // time of the latest pause
	lastTrace time.Time             // time at which the latest trace was written
}

type pauseEvent struct {
	text  string
	attrs []any
}

// Tracing selects when the flight recorder runs. It affects the whole process, so the zero value disables it.
type Tracing struct{ AfterPause, Always bool }

// NewWatch returns a Watch that writes its traces to dir.
func NewWatch(dir string, log *slog.Logger, when Tracing) *Watch {
	return &Watch{dir: dir, log: log, tracing: when, pauses: make(chan pauseEvent, 8)}
}

// Note reports a pause if the operation named by of, which blocks other work, took at least Threshold. It never blocks.
func (w *Watch) Note(of string, took time.Duration) {
	if took >= Threshold {
		w.add(pauseEvent{"a long pause delayed messages", []any{"cause", of, "took", took.Round(time.Millisecond)}})
	}
}

// LostLeadership reports that this server lost leadership while it had at least ManyClients clients. A short delay can
// cause that, but all the clients must then reconnect, which they experience as a long pause. It never blocks.
func (w *Watch) LostLeadership() {
	w.add(pauseEvent{"a long pause: this server lost leadership, and its clients are reconnecting to the new leader", nil})
}

func (w *Watch) add(p pauseEvent) {
	select {
	case w.pauses <- p:
	default:
	}
}

// Run logs pauses until ctx is cancelled. It also detects pauses of the whole process, by measuring how late its own
// timer fires.
func (w *Watch) Run(ctx context.Context) {
	defer w.setRecording(false)
	for {
		w.setRecording(w.tracing.Always ||
			(w.tracing.AfterPause && !w.lastPause.IsZero() && time.Since(w.lastPause) < recordAfterPause))
		due := time.Now().Add(checkInterval)
		select {
		case <-ctx.Done():
			return
		case p := <-w.pauses:
			w.Note("the whole process", time.Since(due))
			w.report(p)
		case <-time.After(checkInterval):
			w.Note("the whole process", time.Since(due))
		}
	}
}

func (w *Watch) setRecording(on bool) {
	switch {
	case on && w.recorder == nil:
		if r := trace.NewFlightRecorder(
			trace.FlightRecorderConfig{MinAge: traceWindow, MaxBytes: maxTraceBytes},
		); r.Start() == nil {
			// Start fails if another server in this process is using the only flight recorder.
			w.recorder = r
		}
	case !on && w.recorder != nil:
		w.recorder.Stop()
		w.recorder = nil
	}
}

func (w *Watch) report(p pauseEvent) {
	w.lastPause = time.Now()
	attrs := p.attrs
	if w.recorder != nil && time.Since(w.lastTrace) >= minTraceInterval {
		w.lastTrace = w.lastPause
		path := filepath.Join(w.dir, w.lastPause.UTC().Format("2006-01-02T15-04-05")+".trace")
		if err := w.writeTrace(path); err != nil {
			attrs = append(attrs, "no trace", err)
		} else {
			attrs = append(attrs, "trace", path)
		}
	}
	w.log.Warn(p.text, attrs...)
}

func (w *Watch) writeTrace(path string) error {
	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return err
	}
	entries, _ := os.ReadDir(w.dir) // sorted oldest first; after an error, the write below fails too
	for _, e := range entries[:max(len(entries)-maxTraceFiles+1, 0)] {
		_ = os.Remove(filepath.Join(w.dir, e.Name())) // retried with the next trace
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = w.recorder.WriteTo(f)
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(path) // don't leave a partial file on a disk that may be full
	}
	return err
}
