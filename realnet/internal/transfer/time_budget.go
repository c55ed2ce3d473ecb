package transfer

import (
	"errors"
	"io"
	"os"
	"time"
)

// MinRate is the minimum average rate of a transfer, in bytes per second.
const MinRate = 4 << 10

// TimeBudget computes a transfer's deadlines from a time budget. Waiting for the remote end spends the budget and each
// byte transferred refills it, up to a maximum of MaxStall. A transfer therefore times out if it stalls for MaxStall or
// stays below MinRate. The server's own delays don't count.
type TimeBudget struct {
	MaxStall time.Duration
	used     time.Duration
}

// Remaining returns the remaining budget, which is how long the next wait may take.
func (p *TimeBudget) Remaining() time.Duration { return p.MaxStall - p.used }

// Record records that bytes were transferred after waiting for the given time.
func (p *TimeBudget) Record(bytes int, waited time.Duration) {
	p.used = max(0, p.used+waited-budgetRefill(bytes))
}

func budgetRefill(bytes int) time.Duration { return time.Duration(bytes) * time.Second / MinRate }

// SourceError wraps an error in reading from the sender, to distinguish it from an error in writing to disk.
type SourceError struct{ Err error }

func (e *SourceError) Error() string { return e.Err.Error() }
func (e *SourceError) Unwrap() error { return e.Err }

// IsTooSlow reports whether err means that the sender missed its deadline.
func IsTooSlow(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) }

// BudgetedReader is a reader that enforces a TimeBudget on the sender. Read fails only with io.EOF or a *SourceError.
type BudgetedReader struct {
	From        io.Reader
	SetDeadline func(time.Time) error // nil if From enforces its own deadlines
	Budget      TimeBudget
}

func (p *BudgetedReader) Read(b []byte) (int, error) {
	begin := time.Now()
	if p.SetDeadline != nil {
		_ = p.SetDeadline(begin.Add(p.Budget.Remaining())) // Read reports a closed connection
	}
	n, err := p.From.Read(b)
	p.Budget.Record(n, time.Since(begin))
	if err != nil && err != io.EOF {
		err = &SourceError{err}
	}
	return n, err
}
