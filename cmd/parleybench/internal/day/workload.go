// Package day models the workload of a working day: room membership, when messages are sent, and how deliveries are
// counted. It is independent of any chat system, so "parleybench people" and the command in cmd/parleybench/compare
// apply the same load to Parley and to other systems.
package day

import (
	"context"
	"math/rand/v2"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"parley/cmd/parleybench/gauge"
)

// RoomSizes lists the kinds of rooms. Every user is in one room of each kind, and Percent is that kind's share of the
// activity. A message reaches 100 users on average.
var RoomSizes = [...]struct{ Members, Percent int }{{5, 40}, {20, 31}, {100, 22}, {1000, 7}}

// ActiveEvery is the spacing of active users: only users 0, 5, 10 and so on act. The others only receive.
const ActiveEvery = 5

// Rate returns the number of messages per second that the given number of users send.
func Rate(people int) float64 { return float64(people) / 50 }

// Room returns a user's room of the given kind. Its members are the users from first to first+members-1.
func Room(people, person, kind int) (first, members int) {
	size := RoomSizes[kind].Members
	first = person / size * size
	return first, min(size, people-first)
}

// An Action is something that a user does in their room of the given kind. It must not wait for a response.
type Action func(person, kind int, due time.Duration)

// An OpenLoopLoad performs an action at a fixed rate, regardless of whether earlier actions have completed.
type OpenLoopLoad struct {
	People    int
	PerSecond float64
	Seed      uint64 // the same seed picks the same users and rooms
	Do        Action
}

// Run performs every action that is due between two clock times, even if it falls behind. It stops early when ctx is
// done.
func (h OpenLoopLoad) Run(ctx context.Context, from, to time.Duration) {
	random := rand.New(rand.NewPCG(h.Seed, 42))
	for due := from; due < to; due += time.Duration(float64(time.Second) / h.PerSecond) {
		if !sleepUntil(ctx, due) {
			return
		}
		person := random.IntN((h.People+ActiveEvery-1)/ActiveEvery) * ActiveEvery
		kind := 0
		for n := random.IntN(100); n >= RoomSizes[kind].Percent; kind++ {
			n -= RoomSizes[kind].Percent
		}
		h.Do(person, kind, due)
	}
}

// A Phase counts the messages that are due in the interval [From, To), and their deliveries.
type Phase struct {
	From, To           time.Duration
	Messages, Expected atomic.Int64     // Expected is the total number of deliveries due
	Latencies          *gauge.Latencies // from a message's due time to each delivery
}

// NewPhase returns a phase that starts at the given clock time.
func NewPhase(from, length time.Duration) *Phase {
	return &Phase{From: from, To: from + length, Latencies: gauge.NewLatencies()}
}

// Has reports whether a message with this due time belongs to the phase. It returns false for a nil phase.
func (p *Phase) Has(due time.Duration) bool { return p != nil && p.From <= due && due < p.To }

// Sent counts a message that is about to be sent, if it belongs to the phase.
func (p *Phase) Sent(due time.Duration, readers int) {
	if p.Has(due) {
		p.Messages.Add(1)
		p.Expected.Add(int64(readers))
	}
}

// Delivered records one delivery of a message, if it belongs to the phase.
func (p *Phase) Delivered(due time.Duration) {
	if p.Has(due) {
		p.Latencies.Add(Clock() - due)
	}
}

// missing returns the number of outstanding deliveries, which is negative if there were duplicates.
func (p *Phase) missing() int64 { return p.Expected.Load() - p.Latencies.Count() }

// Await waits up to patience for outstanding deliveries and returns how many are still missing. The result is negative
// if there were duplicates.
func (p *Phase) Await(ctx context.Context, patience time.Duration) (missing int64) {
	for end := Clock() + patience; p.missing() > 0 && Clock() < end; {
		if !sleepUntil(ctx, Clock()+50*time.Millisecond) {
			break
		}
	}
	return p.missing()
}

// ReduceGC lets the load generator's heap grow fivefold between garbage collections, until restore is called. A
// collection pauses thousands of simulated clients at once, which wouldn't happen to real ones.
func ReduceGC() (restore func()) {
	before := debug.SetGCPercent(400)
	return func() { debug.SetGCPercent(before) }
}

// Clock returns the monotonic time since the program started.
func Clock() time.Duration { return time.Since(startTime) }

// At converts t to a clock time.
func At(t time.Time) time.Duration { return t.Sub(startTime) }

var startTime = time.Now()

// sleepUntil sleeps until clock time t, and returns false if ctx is done.
func sleepUntil(ctx context.Context, t time.Duration) bool {
	if early := t - Clock(); early > 0 {
		select {
		case <-time.After(early):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// StampSize is the length of the timestamp that starts each body, which tells a reader when the message was due.
const StampSize = 12

// Stamp encodes a clock time as a timestamp.
func Stamp(due time.Duration) string {
	s := strconv.FormatInt(int64(due), 36)
	return strings.Repeat("0", StampSize-1-len(s)) + s + " "
}

// Stamped decodes the timestamp at the start of a body.
func Stamped(body string) (due time.Duration, ok bool) {
	if len(body) < StampSize {
		return 0, false
	}
	n, err := strconv.ParseInt(body[:StampSize-1], 36, 64)
	return time.Duration(n), err == nil
}

// Body returns a timestamped message body of size bytes.
func Body(due time.Duration, size int) string {
	return (Stamp(due) + strings.Repeat("word ", size/5))[:size]
}
