package replica

import (
	"errors"
	"fmt"
	"time"
)

// Ending says what follows when a store did not open, or failed in use. A store knows what its system returned, and
// says which ending that has; what to do then is decided here, for every shell.
type Ending uint8

// The endings. Damage has none: a store that opens in spite of it gives a Verdict.
const (
	StayOff   Ending = iota // a person has to do something
	TryAgain                // the disk did not answer: what it holds may be sound, and nothing may be repaired
	AwaitRoom               // something ran out: room on the disk, a quota, file descriptors, memory
)

// Failure is an error of a store with its ending.
type Failure struct {
	Ending Ending
	Err    error
}

func (f *Failure) Error() string { return f.Err.Error() }
func (f *Failure) Unwrap() error { return f.Err }

// EndingOf gives the ending of an error. What no store has judged needs a person.
func EndingOf(err error) Ending {
	var f *Failure
	if errors.As(err, &f) {
		return f.Ending
	}
	return StayOff
}

// Look is what a store finds when it reads all that it holds.
type Look struct {
	Verdict Verdict
	Why     string // for people
	Failed  error  // a read, or anything else, that the system refused meanwhile; nil: it gave all that was asked for
}

// LookTwice believes damage only if two looks at the whole store find the same, and the system refused nothing during
// either. SQLite calls data damaged that it could not read: without this a disk that does not answer for a moment would
// have intact data repaired. The error, if any, has an ending.
func LookTwice(look func() Look) (Look, error) {
	first := look()
	if first.Failed != nil || first.Verdict == Clean {
		return first, unread(first.Failed)
	}
	second := look()
	switch {
	case second.Failed != nil:
		return second, unread(second.Failed)
	case second.Verdict != first.Verdict || second.Why != first.Why:
		return second, unread(fmt.Errorf("two readings of the store differ: %s, then %s", first.text(), second.text()))
	}
	return second, nil
}

func (l *Look) text() string {
	if l.Verdict == Clean {
		return l.Verdict.String()
	}
	return l.Why
}

// unread gives an error of reading an ending, unless it has one.
func unread(err error) error {
	if err == nil || errors.As(err, new(*Failure)) {
		return err
	}
	return &Failure{TryAgain, err}
}

// Restarts counts the lives that ended soon after they began, to say when the next one is worth trying.
type Restarts struct{ quick int }

const (
	longLife     = time.Minute // after a life of that length counting begins anew
	longestPause = 15 * time.Second
	mostRestarts = 8 // of a disk that does not answer: then a person must look
	firstPause   = time.Second
)

// Next says how long to wait after a life that ended with err and took so long, and whether there is another.
func (r *Restarts) Next(err error, took time.Duration) (pause time.Duration, again bool) {
	if took >= longLife {
		r.quick = 0
	}
	r.quick++
	switch EndingOf(err) {
	case StayOff:
		return 0, false
	case TryAgain:
		again = r.quick <= mostRestarts
	case AwaitRoom:
		again = true
	}
	return min(firstPause<<min(r.quick-1, 10), longestPause), again
}
