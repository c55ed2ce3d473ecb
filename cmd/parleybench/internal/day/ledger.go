package day

import (
	"context"
	"sync"
	"time"
)

// A DeliveryTracker tracks each message sent around a fault until all its readers have it. Messages are identified by their due
// time. The zero value is ready to use, and it is safe for concurrent use.
type DeliveryTracker struct {
	mu       sync.Mutex
	messages map[time.Duration]*messageDeliveries
}

type messageDeliveries struct {
	outstanding  int // readers still waiting; negative if there were duplicates
	lastDelivery time.Duration
}

// Sent counts a message that is about to be sent.
func (l *DeliveryTracker) Sent(due time.Duration, readers int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.messages == nil {
		l.messages = map[time.Duration]*messageDeliveries{}
	}
	if l.messages[due] == nil {
		l.messages[due] = &messageDeliveries{}
	}
	l.messages[due].outstanding += readers
}

// Delivered records one delivery of a message. It ignores messages that were not passed to Sent.
func (l *DeliveryTracker) Delivered(due, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.messages[due]; e != nil {
		e.outstanding--
		e.lastDelivery = max(e.lastDelivery, now)
	}
}

// LastDelivery returns the time of the last delivery, and the number of missing deliveries, for the messages due up to
// until. A duplicate counts as missing, so that it can't mask a lost delivery.
func (l *DeliveryTracker) LastDelivery(until time.Duration) (last time.Duration, missing int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for due, e := range l.messages {
		if due <= until {
			last = max(last, e.lastDelivery)
			missing += max(e.outstanding, -e.outstanding)
		}
	}
	return last, missing
}

// Await is like LastDelivery, but first waits for missing deliveries, until the clock time giveUp.
func (l *DeliveryTracker) Await(ctx context.Context, until, giveUp time.Duration) (last time.Duration, missing int) {
	for {
		last, missing = l.LastDelivery(until)
		if missing == 0 || Clock() >= giveUp || !sleepUntil(ctx, Clock()+20*time.Millisecond) {
			return last, missing
		}
	}
}

// CaughtUp is called right after a fault, and returns the time at which all users had all messages again. Users keep
// posting, so this takes two steps. It posts to each of the largest rooms and waits until everyone has received that
// message. It then waits for all messages that became due in the meantime. write must record its messages in l.
func (l *DeliveryTracker) CaughtUp(ctx context.Context, people int, write Action, giveUp time.Duration) (time.Duration, bool) {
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

// Author returns the first active user, starting at person, for whom present is true.
func Author(people, person int, present func(person int) bool) int {
	for tries := 0; tries < people && !present(person); tries += ActiveEvery {
		person += ActiveEvery
		if person >= people {
			person = 0
		}
	}
	return person
}
