package realnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"syscall"
	"time"

	"parley/core/replica"
	"parley/core/store"
	"parley/internal/sys/host"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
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

// shutdownTimeoutSteps is the number of steps into which unlessHung divides its timeout. A pause of the whole process
// uses up only one step, so it isn't mistaken for a hung disk.
const shutdownTimeoutSteps = 20

// maxSyncsAtShutdown is how many syncs a server may need to finish its writes and close its files.
const maxSyncsAtShutdown = 12

// unlessHung calls end, which shuts the server down cleanly, and returns its error. If end takes so long that the disk
// must have stalled, unlessHung stops waiting and ended is false.
func (s *Server) unlessHung(end func() error) (failed error, ended bool) {
	done := make(chan error, 1)
	// If the disk hangs, this goroutine leaks until the process exits.
	go func() { done <- end() }()
	limit := s.stallAfter()
	// Allow more time on a slow disk. A sync that exceeded the limit was a stall and doesn't count.
	if sync := time.Duration(s.lastSync.Load()); sync < limit {
		limit = min(max(limit, maxSyncsAtShutdown*sync), 4*limit)
	}
	for range shutdownTimeoutSteps {
		select {
		case failed := <-done:
			return failed, true
		case <-time.After(limit / shutdownTimeoutSteps):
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

// Some of the errors that stop a server or prevent it from starting are transient, such as a disk error or an exhausted
// resource, and are worth a restart. core/store/failure.go decides what happens for each
// class. Stores classify their own errors, and Judged classifies all others.

// Judged wraps a transient error in a *store.Failure that says when to restart. It returns other errors, and those
// that are already classified, unchanged.
func Judged(err error) error {
	if err == nil || errors.As(err, new(*store.Failure)) || errors.As(err, new(*sqlite.Refused)) {
		return err
	}
	what, _ := serverdir.Shortage(err)
	switch {
	case what != "":
		return &store.Failure{Ending: store.AwaitRoom, Err: err}
	case errors.Is(err, syscall.EIO) || sqlite.Failed(err):
		return &store.Failure{Ending: store.TryAgain, Err: err}
	}
	return err
}

// WaitBeforeRestart logs err, which stopped the server in dir, and waits until a restart is worth trying, but at least
// for pause. It returns false if ctx is done first.
func WaitBeforeRestart(ctx context.Context, dir string, err error, pause time.Duration, log *slog.Logger) bool {
	what, remedy := serverdir.Shortage(err)
	if what == "" {
		log.Error("the server cannot read or write its data and will retry. The stored data is unchanged",
			"data", dir, "in", pause, "err", err)
		return rest(ctx, pause)
	}
	log.Error(fmt.Sprintf(
		"the server has paused, because it has run out of %s. No acknowledged data is lost. To fix this, %s. The server resumes automatically",
		what, remedy,
	),
		"data", dir, "err", err)
	if serverdir.DiskFull(err) {
		return waitForDiskSpace(ctx, dir, pause, log)
	}
	return rest(ctx, pause)
}

// waitForDiskSpace waits until dir has enough free space to restart a server that stopped with a DiskFull error, but at
// least for pause. It returns false if ctx is done first.
func waitForDiskSpace(ctx context.Context, dir string, pause time.Duration, log *slog.Logger) bool {
	s := newSpace(host.From(ctx).Store(), dir, 0, log)
	free, _, _ := s.disk.Space(dir)
	// Release reserved space however much is free, because that evidently wasn't enough.
	s.release(free)
	for rest(ctx, pause) {
		if free, _, err := s.disk.Space(dir); err != nil || free >= startNeeds {
			return true
		}
		pause = lookEvery
	}
	return false
}
