package transfer

import (
	"errors"
	"io"
	"os"
	"time"
)

// SlowestRate is how many bytes a second a transfer has to move, on average.
const SlowestRate = 4 << 10

// Pace gives the deadlines of a transfer. Waiting for the other end uses up time, and each byte earns some back, but
// there is never more than Pause in hand. So a transfer ends if it stops for that long, or stays below SlowestRate. The
// server's own delays are free.
type Pace struct {
	Pause time.Duration
	used  time.Duration
}

// Left is how long the next wait may take.
func (p *Pace) Left() time.Duration { return p.Pause - p.used }

// Moved takes note of a wait, and of the bytes that it brought.
func (p *Pace) Moved(bytes int, waited time.Duration) {
	p.used = max(0, p.used+waited-timeFor(bytes))
}

func timeFor(bytes int) time.Duration { return time.Duration(bytes) * time.Second / SlowestRate }

// SourceError is the failure of a sender, as opposed to one of the disk that takes its bytes.
type SourceError struct{ Err error }

func (e *SourceError) Error() string { return e.Err.Error() }
func (e *SourceError) Unwrap() error { return e.Err }

// TooSlow reports whether err is that of a sender that missed its deadline.
func TooSlow(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) }

// Paced reads from a sender that has to keep a Pace. It fails with io.EOF or a *SourceError.
type Paced struct {
	From        io.Reader
	SetDeadline func(time.Time) error // nil: From has deadlines of its own
	Pace        Pace
}

func (p *Paced) Read(b []byte) (int, error) {
	begin := time.Now()
	if p.SetDeadline != nil {
		_ = p.SetDeadline(begin.Add(p.Pace.Left())) // if the connection is closed, Read says so
	}
	n, err := p.From.Read(b)
	p.Pace.Moved(n, time.Since(begin))
	if err != nil && err != io.EOF {
		err = &SourceError{err}
	}
	return n, err
}
