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
	// Long is the shortest pause that leaves evidence.
	Long = time.Second
	// Crowd is how many clients take about that long to move to a new leader.
	Crowd = 500

	lookEvery = Long / 4
	recordFor = time.Hour   // after a pause
	restFor   = time.Minute // after a trace was written, which is a burden to a disk that is slow already
	keptTime  = 5 * time.Second
	keptBytes = 16 << 20
	keptFiles = 3
)

// Watch collects the pauses of one server.
type Watch struct {
	dir    string
	log    *slog.Logger
	when   Tracing
	pauses chan pause

	// Of Run:
	recorder *trace.FlightRecorder // nil: none runs
	last     time.Time             // of the last pause
	written  time.Time             // of the last trace
}

type pause struct {
	text  string
	attrs []any
}

// Tracing says when the flight recorder runs. It traces the whole process, so the zero value is never.
type Tracing struct{ AfterPause, Always bool }

// NewWatch writes its traces into dir.
func NewWatch(dir string, log *slog.Logger, when Tracing) *Watch {
	return &Watch{dir: dir, log: log, when: when, pauses: make(chan pause, 8)}
}

// Note takes how long something has taken that others wait for. It never waits.
func (w *Watch) Note(of string, took time.Duration) {
	if took >= Long {
		w.add(pause{"a long pause: messages had to wait", []any{"of", of, "took", took.Round(time.Millisecond)}})
	}
}

// Deposed takes that this server has lost the lead while it had a Crowd. A short delay is enough for that, but its
// clients must then connect anew, which is a long pause for them. It never waits.
func (w *Watch) Deposed() {
	w.add(pause{"a long pause: this server has lost the lead, and its clients move to the next leader", nil})
}

func (w *Watch) add(p pause) {
	select {
	case w.pauses <- p:
	default:
	}
}

// Run reports pauses until ctx ends. It notices those of the whole process itself, by waking up late.
func (w *Watch) Run(ctx context.Context) {
	defer w.record(false)
	for {
		w.record(w.when.Always || (w.when.AfterPause && !w.last.IsZero() && time.Since(w.last) < recordFor))
		due := time.Now().Add(lookEvery)
		select {
		case <-ctx.Done():
			return
		case p := <-w.pauses:
			w.Note("the whole process", time.Since(due))
			w.report(p)
		case <-time.After(lookEvery):
			w.Note("the whole process", time.Since(due))
		}
	}
}

func (w *Watch) record(on bool) {
	switch {
	case on && w.recorder == nil:
		if r := trace.NewFlightRecorder(
			trace.FlightRecorderConfig{MinAge: keptTime, MaxBytes: keptBytes},
		); r.Start() == nil {
			w.recorder = r // else another server in this process has the only one
		}
	case !on && w.recorder != nil:
		w.recorder.Stop()
		w.recorder = nil
	}
}

func (w *Watch) report(p pause) {
	w.last = time.Now()
	attrs := p.attrs
	if w.recorder != nil && time.Since(w.written) >= restFor {
		w.written = w.last
		path := filepath.Join(w.dir, w.last.UTC().Format("2006-01-02T15-04-05")+".trace")
		if err := w.write(path); err != nil {
			attrs = append(attrs, "no trace", err)
		} else {
			attrs = append(attrs, "trace", path)
		}
	}
	w.log.Warn(p.text, attrs...)
}

func (w *Watch) write(path string) error {
	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return err
	}
	entries, _ := os.ReadDir(w.dir) // oldest first. If that fails, so does the rest
	for _, e := range entries[:max(len(entries)-keptFiles+1, 0)] {
		_ = os.Remove(filepath.Join(w.dir, e.Name())) // or it goes next time
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = w.recorder.WriteTo(f)
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(path) // the disk may be full
	}
	return err
}
