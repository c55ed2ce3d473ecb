// Package progress shows the progress and estimated remaining time of a long operation on the terminal's last line.
package progress

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/term"

	"parley/internal/longtask"
)

// Line shows one step of work at a time. A nil Line shows nothing, so callers need not ask where their output goes.
// Add, Set and the writers of Above are for any goroutine; steps start and end in one.
type Line struct {
	terminal io.Writer
	columns  func() int
	current  atomic.Pointer[step]

	mu    sync.Mutex // of the terminal
	drawn bool
}

// redrawEvery is also how long a step takes before it is shown.
const redrawEvery = 250 * time.Millisecond

// New returns the Line of w, or nil unless w is a terminal that can erase one. A writer with a method
// Columns counts as one.
func New(w io.Writer) *Line {
	if t, ok := w.(interface{ Columns() int }); ok {
		return &Line{terminal: w, columns: t.Columns}
	}
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) || os.Getenv("TERM") == "dumb" {
		return nil
	}
	return &Line{terminal: f, columns: func() int {
		if n, _, err := term.GetSize(int(f.Fd())); err == nil && n > 0 {
			return n
		}
		return 80
	}}
}

// Hidden returns a Line that only tracks progress for Report.
func Hidden() *Line { return &Line{terminal: io.Discard, columns: func() int { return 80 }} }

// Report describes the current step, for Parley's own server. Between steps, its name is empty.
func (l *Line) Report() longtask.Report {
	s := l.step()
	if s == nil {
		return longtask.Report{}
	}
	done := max(s.done.Load(), 0)
	left := longtask.Estimate(done, s.total, time.Since(s.started))
	return longtask.Report{Name: s.what, Done: min(done, s.total), Total: s.total, Left: left}
}

type contextKey struct{}

// With returns a context whose work is shown on l.
func With(ctx context.Context, l *Line) context.Context {
	return context.WithValue(ctx, contextKey{}, l)
}

// From returns the Line given to With, or nil.
func From(ctx context.Context) *Line {
	l, _ := ctx.Value(contextKey{}).(*Line)
	return l
}

// Start shows a step until end is called, which erases it. A step that starts meanwhile hides it, and ends first.
// If total is 0, the time spent is shown instead of the time left.
func (l *Line) Start(what string, total int64, unit Unit) (end func()) {
	return l.Poll(what, total, unit, nil)
}

// Poll is Start for work that does not report: another goroutine asks done how far it is.
func (l *Line) Poll(what string, total int64, unit Unit, done func() int64) (end func()) {
	if l == nil {
		return func() {}
	}
	s := &step{what: what, total: total, unit: unit, poll: done, started: time.Now()}
	outer := l.current.Swap(s)
	ended := make(chan struct{})
	var drawing sync.WaitGroup
	drawing.Go(func() {
		for {
			select {
			case <-time.After(redrawEvery):
				l.draw(s)
			case <-ended:
				return
			}
		}
	})
	return sync.OnceFunc(func() {
		close(ended)
		drawing.Wait()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.erase()
		l.current.Store(outer)
	})
}

// Add says that n more of the current step are done.
func (l *Line) Add(n int64) {
	if s := l.step(); s != nil {
		s.done.Add(n)
	}
}

// Set says that n of the current step are done.
func (l *Line) Set(n int64) {
	if s := l.step(); s != nil {
		s.done.Store(n)
	}
}

func (l *Line) step() *step {
	if l == nil {
		return nil
	}
	return l.current.Load()
}

// Reader adds what is read from r to the current step.
func (l *Line) Reader(r io.Reader) io.Reader {
	if l == nil {
		return r
	}
	return io.TeeReader(r, writerFunc(func(b []byte) (int, error) {
		l.Add(int64(len(b)))
		return len(b), nil
	}))
}

// Above returns w for whole lines that are printed during a step.
func (l *Line) Above(w io.Writer) io.Writer {
	if l == nil {
		return w
	}
	return writerFunc(func(b []byte) (int, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.erase()
		return w.Write(b)
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

const eraseLine = "\r\x1b[K"

func (l *Line) draw(s *step) {
	if l.step() != s {
		return
	}
	if s.poll != nil {
		s.done.Store(s.poll())
	}
	text := s.text(time.Since(s.started))
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.terminal, "%s%.*s", eraseLine, l.columns()-1, text) // a line that wraps cannot be erased
	l.drawn = true
}

func (l *Line) erase() {
	if l.drawn {
		fmt.Fprint(l.terminal, eraseLine)
		l.drawn = false
	}
}

// Unit is what a step counts.
type Unit uint8

// The units.
const (
	Items Unit = iota
	Bytes
	Share // only the percentage means something to people
)

func (u Unit) format(n int64) string {
	switch {
	case u == Items:
		return fmt.Sprint(n)
	case n < 1<<30:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	}
	return fmt.Sprintf("%.2f GiB", float64(n)/(1<<30))
}

type step struct {
	what    string
	total   int64
	unit    Unit
	poll    func() int64
	started time.Time
	done    atomic.Int64
}

func (s *step) text(spent time.Duration) string {
	done := max(s.done.Load(), 0)
	text := s.what + ": "
	switch {
	case s.total <= 0 && done > 0:
		text += s.unit.format(done) + ", "
	case s.total <= 0:
	case done >= s.total:
		text += "finishing, "
	case s.unit == Share:
		text += fmt.Sprintf("%d%%, ", 100*done/s.total)
	default:
		text += fmt.Sprintf("%d%% (%s of %s), ", 100*done/s.total, s.unit.format(done), s.unit.format(s.total))
	}
	left := longtask.Estimate(done, s.total, spent)
	if left == 0 {
		return fmt.Sprintf("%s%v so far", text, spent.Round(time.Second))
	}
	return fmt.Sprintf("%sabout %v left", text, left)
}
