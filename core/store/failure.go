package store

import (
	"errors"
	"fmt"
	"time"
)

// This file decides what happens when a store fails to open or fails in use. The store classifies the operating
// system's error, and the policy here is shared by all shells. It keeps transient I/O errors from being mistaken for
// corruption, and restarts the replica with exponential backoff when that may help.

// Ending classifies a store failure by how the shell should react.
type Ending uint8

// The classes of failure. Corruption is not among them, because a store that opens despite corruption returns a
// Verdict.
const (
	StayOff Ending = iota // an operator must intervene before a restart
	// TryAgain means that the disk did not respond. Its data may be intact, so no repair may be attempted.
	TryAgain
	// AwaitRoom means that a resource ran out, such as disk space, a quota, file descriptors or memory.
	AwaitRoom
)

// Failure is a store error together with its classification.
type Failure struct {
	Ending Ending
	Err    error
}

func (f *Failure) Error() string { return f.Err.Error() }
func (f *Failure) Unwrap() error { return f.Err }

// EndingOf returns the classification of an error, or StayOff if no store has classified it.
func EndingOf(err error) Ending {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f.Ending
	}
	return StayOff
}

// Look is the result of reading and verifying an entire store.
type Look struct {
	Verdict Verdict
	Why     string // a human-readable explanation of the verdict
	// Failed is any error that the operating system returned during the scan, or nil if all operations succeeded.
	Failed error
}

// ConfirmCorruption scans a store, and reports corruption only if two scans find the same problem and neither hits an I/O
// error. SQLite reports unreadable data as corrupt, so a briefly unresponsive disk would otherwise cause intact data to
// be repaired. Any error that it returns wraps a Failure.
func ConfirmCorruption(look func() Look) (Look, error) {
	first := look()
	if first.Failed != nil || first.Verdict == Clean {
		return first, asReadFailure(first.Failed)
	}
	second := look()
	switch {
	case second.Failed != nil:
		return second, asReadFailure(second.Failed)
	case second.Verdict != first.Verdict || second.Why != first.Why:
		return second, asReadFailure(fmt.Errorf("two reads of the store differ: %s, then %s", first.text(), second.text()))
	}
	return second, nil
}

func (l *Look) text() string {
	if l.Verdict == Clean {
		return l.Verdict.String()
	}
	return l.Why
}

// asReadFailure classifies a read error as TryAgain, unless it is already classified.
func asReadFailure(err error) error {
	if err == nil || errors.As(err, new(*Failure)) {
		return err
	}
	return &Failure{TryAgain, err}
}

// RestartBackoff computes exponential backoff for restarting a replica that keeps failing soon after it starts.
type RestartBackoff struct{ quickFailures int }

const (
	stableRunTime   = time.Minute // a run of this length resets the backoff
	maxRestartDelay = 15 * time.Second
	// After this many restarts for an unresponsive disk, an operator must intervene.
	maxRestarts       = 8
	firstRestartDelay = time.Second
)

// Next returns whether to restart after a run that lasted for took and failed with err, and how long to wait first.
func (r *RestartBackoff) Next(err error, took time.Duration) (pause time.Duration, again bool) {
	if took >= stableRunTime {
		r.quickFailures = 0
	}
	r.quickFailures++
	switch EndingOf(err) {
	case StayOff:
		return 0, false
	case TryAgain:
		again = r.quickFailures <= maxRestarts
	case AwaitRoom:
		again = true
	}
	return min(firstRestartDelay<<min(r.quickFailures-1, 10), maxRestartDelay), again
}
