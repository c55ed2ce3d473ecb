package realnet

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"parley/core/replica"
)

// FatalError is an error that stops a server immediately, because its disk has failed or because continuing would be
// unsafe. Use Judged to find out whether a restart is worth trying.
type FatalError struct {
	Doing string
	Err   error
}

func (e *FatalError) Error() string { return fmt.Sprintf("%s: %v", e.Doing, e.Err) }
func (e *FatalError) Unwrap() error { return e.Err }

// ErrHung is wrapped in the FatalError of a stopping server that couldn't close its store because a disk operation
// never returned. The process should exit without accessing that disk again. A stalled disk alone doesn't stop a
// server.
var ErrHung = errors.New("the disk hangs")

// fail stops the server with a FatalError. Only the first failure is reported. It never blocks.
func (s *Server) fail(doing string, err error) {
	select {
	case s.fatal <- &FatalError{doing, err}:
	default:
	}
}

func (s *Server) stop(why *replica.Stop) { s.fail(why.Doing, why.Err) }

// closeSteps is the number of steps into which unlessHung divides its timeout. A pause of the whole process uses up
// only one step, so it isn't mistaken for a hung disk.
const closeSteps = 20

// syncsToClose is how many syncs a server may need to finish its writes and close its files.
const syncsToClose = 12

// unlessHung runs end, the orderly shutdown, and returns its error. If end takes so long that the disk must have
// stalled, unlessHung stops waiting and ended is false.
func (s *Server) unlessHung(end func() error) (failed error, ended bool) {
	done := make(chan error, 1)
	// If the disk hangs, this goroutine leaks until the process exits.
	go func() { done <- end() }()
	limit := s.stallAfter()
	// Allow more time on a slow disk. A sync that exceeded the limit was a stall and doesn't count.
	if sync := time.Duration(s.lastSync.Load()); sync < limit {
		limit = min(max(limit, syncsToClose*sync), 4*limit)
	}
	for range closeSteps {
		select {
		case failed := <-done:
			return failed, true
		case <-time.After(limit / closeSteps):
		}
	}
	return nil, false
}

func (s *Server) stallAfter() time.Duration {
	return cmp.Or(max(0, s.cfg.Tuning.StallAfter), replica.SaveLimit)
}

// hungError returns the error for a server that couldn't close its store. cause is the reason why it was stopping, or
// nil.
func hungError(cause error) error {
	first, ok := errors.AsType[*FatalError](cause)
	if !ok {
		overdue := replica.CloseOverdue()
		first = &FatalError{overdue.Doing, overdue.Err}
	}
	// The cause isn't wrapped, because it might make the caller restart the server while the store is still open.
	return &FatalError{first.Doing, fmt.Errorf("%w: %v", ErrHung, first.Err)}
}
