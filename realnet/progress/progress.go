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

	"parley/internal/server/longtask"
)

// Line displays the progress of one step at a time. A nil Line displays nothing, so callers needn't check whether their
// output is a terminal. Add, Set and the writers that Above returns are safe for concurrent use, but steps must be
// started and ended by one goroutine.
type Line struct {
	terminal io.Writer
	columns  func() int
	current  atomic.Pointer[step]

	mu    sync.Mutex // guards writes to terminal, and drawn
	drawn bool
}

// redrawInterval is the time between redraws, and also the delay before a step first appears.
const redrawInterval = 250 * time.Millisecond

// New returns a Line that draws on w, or nil if w is not a terminal that can erase a line. Any writer with a Columns
// method is treated as such a terminal.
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

// Report describes the current step. It is intended for Parley's own server. Between steps, the report's name is empty.
func (l *Line) Report() longtask.Report {
	s := l.step()
	if s == nil {
		return longtask.Report{}
	}
	done := max(s.done.Load(), 0)
	left := longtask.Estimate(done, s.total, time.Since(s.started))
	return longtask.Report{Name: s.name, Done: min(done, s.total), Total: s.total, Left: left}
}

type contextKey struct{}

// NewContext returns a context that carries l, so that operations using the context report their progress there.
func NewContext(ctx context.Context, l *Line) context.Context {
	return context.WithValue(ctx, contextKey{}, l)
}

// From returns the Line that NewContext stored in ctx, or nil.
func From(ctx context.Context) *Line {
	l, _ := ctx.Value(contextKey{}).(*Line)
	return l
}

// Start displays a step until end is called, which erases it. Steps may nest: an inner step hides the outer one and
// must end first. If total is 0, the elapsed time is shown instead of the remaining time.
func (l *Line) Start(what string, total int64, unit Unit) (end func()) {
	return l.Poll(what, total, unit, nil)
}

// Poll is like Start, for work that doesn't report its own progress. A background goroutine calls done periodically to
// measure it.
func (l *Line) Poll(what string, total int64, unit Unit, done func() int64) (end func()) {
	if l == nil {
		return func() {}
	}
	s := &step{name: what, total: total, unit: unit, poll: done, started: time.Now()}
	outer := l.current.Swap(s)
	ended := make(chan struct{})
	var drawing sync.WaitGroup
	drawing.Go(func() {
		for {
			select {
			case <-time.After(redrawInterval):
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

// Add adds n to the amount of work completed in the current step.
func (l *Line) Add(n int64) {
	if s := l.step(); s != nil {
		s.done.Add(n)
	}
}

// Set sets the amount of work completed in the current step to n.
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

// Reader wraps r so that the bytes read from it count as progress of the current step.
func (l *Line) Reader(r io.Reader) io.Reader {
	if l == nil {
		return r
	}
	return io.TeeReader(r, writerFunc(func(b []byte) (int, error) {
		l.Add(int64(len(b)))
		return len(b), nil
	}))
}

// Above wraps w so that each write first erases the progress line. Use it to print complete lines during a step.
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
	fmt.Fprintf(l.terminal, "%s%.*s", eraseLine, l.columns()-1, text) // truncate, since a wrapped line can't be erased
	l.drawn = true
}

func (l *Line) erase() {
	if l.drawn {
		fmt.Fprint(l.terminal, eraseLine)
		l.drawn = false
	}
}

// Unit is the unit in which a step's progress is counted.
type Unit uint8

// The values of Unit.
const (
	Items Unit = iota
	Bytes
	Percent // an arbitrary unit, displayed only as a percentage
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
	name    string
	total   int64
	unit    Unit
	poll    func() int64
	started time.Time
	done    atomic.Int64
}

func (s *step) text(spent time.Duration) string {
	done := max(s.done.Load(), 0)
	text := s.name + ": "
	switch {
	case s.total <= 0 && done > 0:
		text += s.unit.format(done) + ", "
	case s.total <= 0:
	case done >= s.total:
		text += "finishing, "
	case s.unit == Percent:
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
