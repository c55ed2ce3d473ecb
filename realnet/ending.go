package realnet

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"parley/core/replica"
)

// FatalError ends a server at once: its disk failed, or it found that going on would be worse.
// Judged says whether another start is worth trying.
type FatalError struct {
	Doing string
	Err   error
}

func (e *FatalError) Error() string { return fmt.Sprintf("%s: %v", e.Doing, e.Err) }
func (e *FatalError) Unwrap() error { return e.Err }

// ErrHung is in the FatalError of a server that was to end, and could not close its store, because a call to the disk
// does not come back. The process should exit without touching that disk again. A disk that stalls is itself no reason
// to end.
var ErrHung = errors.New("the disk hangs")

// fail ends the server; the first failure is the one that counts.
func (s *Server) fail(doing string, err error) {
	select {
	case s.fatal <- &FatalError{doing, err}:
	default:
	}
}

func (s *Server) stop(why *replica.Stop) { s.fail(why.Doing, why.Err) }

// closeSteps divides the wait of unlessHung. A pause of the whole process uses up only one step, so it does not look
// like a hung disk.
const closeSteps = 20

// syncsToClose is how many syncs a server may need to finish its writes and close its files.
const syncsToClose = 12

// unlessHung has the server end in order, and waits for that unless the disk has stalled.
func (s *Server) unlessHung(end func() error) (failed error, ended bool) {
	done := make(chan error, 1)
	go func() { done <- end() }() // ends, or waits for the disk as long as the process lives
	limit := s.stallAfter()
	if sync := time.Duration(s.lastSync.Load()); sync < limit { // a longer one was a stall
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
	return cmp.Or(s.cfg.Tuning.StallAfter, replica.SaveLimit)
}

// hungError is what a server ends with whose store stays open. cause is why it was to end, or nil.
func hungError(cause error) error {
	first, ok := errors.AsType[*FatalError](cause)
	if !ok {
		overdue := replica.CloseOverdue()
		first = &FatalError{overdue.Doing, overdue.Err}
	}
	// wrapped, it might ask for a start beside the open store
	return &FatalError{first.Doing, fmt.Errorf("%w: %v", ErrHung, first.Err)}
}
