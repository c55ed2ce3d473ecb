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

// RoomSizes are the kinds of rooms. Everybody is in one room of each kind. Percent says how much happens in rooms of
// that kind: a message reaches 100 people on average.
var RoomSizes = [...]struct{ Members, Percent int }{{5, 40}, {20, 31}, {100, 22}, {1000, 7}}

// ActiveEvery says who does anything: people 0, 5, 10 and so on. The others only receive.
const ActiveEvery = 5

// Rate is the messages that so many people write a second.
func Rate(people int) float64 { return float64(people) / 50 }

// Room gives a person's room of a kind: its members are the people from first to first+members-1.
func Room(people, person, kind int) (first, members int) {
	size := RoomSizes[kind].Members
	first = person / size * size
	return first, min(size, people-first)
}

// An Action is something that a person does in their room of a kind. It must not wait for an answer.
type Action func(person, kind int, due time.Duration)

// A Habit is an action that is due at fixed times, whatever became of the earlier ones.
type Habit struct {
	People    int
	PerSecond float64
	Seed      uint64 // the same seed draws the same people and rooms
	Do        Action
}

// Pace does all that is due between two times on the clock, however late it is. It stops early when ctx ends.
func (h Habit) Pace(ctx context.Context, from, to time.Duration) {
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

// A Phase counts the messages that are due from From until just before To, and their deliveries.
type Phase struct {
	From, To           time.Duration
	Messages, Expected atomic.Int64     // Expected is the sum of the messages' readers
	Latencies          *gauge.Latencies // from when a message was due until a reader had it
}

// NewPhase makes a phase that begins at a time on the clock.
func NewPhase(from, length time.Duration) *Phase {
	return &Phase{From: from, To: from + length, Latencies: gauge.NewLatencies()}
}

// Has says whether a message belongs to the phase. A nil phase has none.
func (p *Phase) Has(due time.Duration) bool { return p != nil && p.From <= due && due < p.To }

// Sent counts a message that is about to be sent, if it belongs to the phase.
func (p *Phase) Sent(due time.Duration, readers int) {
	if p.Has(due) {
		p.Messages.Add(1)
		p.Expected.Add(int64(readers))
	}
}

// Delivered counts that a reader has a message, if it belongs to the phase.
func (p *Phase) Delivered(due time.Duration) {
	if p.Has(due) {
		p.Latencies.Add(Clock() - due)
	}
}

// missing is negative if something was delivered twice.
func (p *Phase) missing() int64 { return p.Expected.Load() - p.Latencies.Count() }

// Await gives the deliveries some time to arrive, and says how many have not. The number is negative if too many have.
func (p *Phase) Await(ctx context.Context, patience time.Duration) (missing int64) {
	for end := Clock() + patience; p.missing() > 0 && Clock() < end; {
		if !sleepUntil(ctx, Clock()+50*time.Millisecond) {
			break
		}
	}
	return p.missing()
}

// CollectSeldom lets the load's heap grow fivefold, until restore is called. A collection stops thousands of its
// clients at once, which no real client would notice.
func CollectSeldom() (restore func()) {
	before := debug.SetGCPercent(400)
	return func() { debug.SetGCPercent(before) }
}

// Clock is the time since the program began. It never jumps.
func Clock() time.Duration { return time.Since(began) }

// At gives a moment as a time on the clock.
func At(t time.Time) time.Duration { return t.Sub(began) }

var began = time.Now()

// sleepUntil returns false if ctx has ended.
func sleepUntil(ctx context.Context, t time.Duration) bool {
	if early := t - Clock(); early > 0 {
		select {
		case <-time.After(early):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// StampSize is the length of a stamp. A body begins with one, so that a reader knows when the message was due.
const StampSize = 12

// Stamp writes a time on the clock.
func Stamp(due time.Duration) string {
	s := strconv.FormatInt(int64(due), 36)
	return strings.Repeat("0", StampSize-1-len(s)) + s + " "
}

// Stamped reads the stamp of a body.
func Stamped(body string) (due time.Duration, ok bool) {
	if len(body) < StampSize {
		return 0, false
	}
	n, err := strconv.ParseInt(body[:StampSize-1], 36, 64)
	return time.Duration(n), err == nil
}

// Body is the text of a message, of size bytes.
func Body(due time.Duration, size int) string {
	return (Stamp(due) + strings.Repeat("word ", size/5))[:size]
}
