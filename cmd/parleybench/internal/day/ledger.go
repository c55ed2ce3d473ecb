package day

import (
	"context"
	"sync"
	"time"
)

// A Ledger follows each message around a fault, until its last reader has it. A message is named by when it was due.
// The zero value is empty, and may be used from many goroutines.
type Ledger struct {
	mu       sync.Mutex
	messages map[time.Duration]*entry
}

type entry struct {
	lacking int           // readers; negative: it was delivered too often
	last    time.Duration // when it was delivered last
}

// Sent counts a message that is about to be sent.
func (l *Ledger) Sent(due time.Duration, readers int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.messages == nil {
		l.messages = map[time.Duration]*entry{}
	}
	if l.messages[due] == nil {
		l.messages[due] = &entry{}
	}
	l.messages[due].lacking += readers
}

// Delivered counts that a reader has got a message now. It ignores messages from before the ledger began.
func (l *Ledger) Delivered(due, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.messages[due]; e != nil {
		e.lacking--
		e.last = max(e.last, now)
	}
}

// Through sums up the messages that were due up to a time: when the last delivery was, and how many are missing.
// One too many counts as missing, so that it cannot make up for another.
func (l *Ledger) Through(until time.Duration) (last time.Duration, missing int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for due, e := range l.messages {
		if due <= until {
			last = max(last, e.last)
			missing += max(e.lacking, -e.lacking)
		}
	}
	return last, missing
}

// Await is Through, after it has waited for missing deliveries. It gives up at a time on the clock.
func (l *Ledger) Await(ctx context.Context, until, giveUp time.Duration) (last time.Duration, missing int) {
	for {
		last, missing = l.Through(until)
		if missing == 0 || Clock() >= giveUp || !sleepUntil(ctx, Clock()+20*time.Millisecond) {
			return last, missing
		}
	}
}

// CaughtUp is called right after a fault, and says when everybody had all messages again. People go on writing, so that
// takes two steps. It writes to all the largest rooms, and waits until everybody has got that message. Then it waits
// for all that became due meanwhile. write must count its messages in l.
func (l *Ledger) CaughtUp(ctx context.Context, people int, write Action, giveUp time.Duration) (time.Duration, bool) {
	const largest = len(RoomSizes) - 1
	at := Clock()
	missing := 0
	for person := 0; person < people; person += RoomSizes[largest].Members {
		write(person, largest, at)
	}
	for step := 0; step < 2 && missing == 0; step++ {
		at, missing = l.Await(ctx, at, giveUp)
	}
	return at, missing == 0
}

// Author gives the first active person from person on who is present.
func Author(people, person int, present func(person int) bool) int {
	for tries := 0; tries < people && !present(person); tries += ActiveEvery {
		person += ActiveEvery
		if person >= people {
			person = 0
		}
	}
	return person
}
