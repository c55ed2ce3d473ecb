package transfer

import (
	"errors"
	"io"
	"os"
	"time"
)

// SlowestRate is the minimum average rate of a transfer, in bytes per second.
const SlowestRate = 4 << 10

// Pace computes a transfer's deadlines from a time budget. Waiting for the remote end spends the budget and each byte
// transferred refills it, up to a maximum of Pause. A transfer therefore times out if it stalls for Pause or stays
// below SlowestRate. The server's own delays don't count.
type Pace struct {
	Pause time.Duration
	used  time.Duration
}

// Left returns the remaining budget, which is how long the next wait may take.
func (p *Pace) Left() time.Duration { return p.Pause - p.used }

// Moved records that bytes were transferred after waiting for the given time.
func (p *Pace) Moved(bytes int, waited time.Duration) {
	p.used = max(0, p.used+waited-creditFor(bytes))
}

func creditFor(bytes int) time.Duration { return time.Duration(bytes) * time.Second / SlowestRate }

// SourceError wraps an error in reading from the sender, to distinguish it from an error in writing to disk.
type SourceError struct{ Err error }

func (e *SourceError) Error() string { return e.Err.Error() }
func (e *SourceError) Unwrap() error { return e.Err }

// TooSlow reports whether err means that the sender missed its deadline.
func TooSlow(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) }

// Paced is a reader that enforces a Pace on the sender. Read fails only with io.EOF or a *SourceError.
type Paced struct {
	From        io.Reader
	SetDeadline func(time.Time) error // nil if From enforces its own deadlines
	Pace        Pace
}

func (p *Paced) Read(b []byte) (int, error) {
	begin := time.Now()
	if p.SetDeadline != nil {
		_ = p.SetDeadline(begin.Add(p.Pace.Left())) // Read reports a closed connection
	}
	n, err := p.From.Read(b)
	p.Pace.Moved(n, time.Since(begin))
	if err != nil && err != io.EOF {
		err = &SourceError{err}
	}
	return n, err
}
