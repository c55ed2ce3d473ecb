package day

import (
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// fake is a system with 1,000 people. copies says how often a delivery is made and how late; they are numbered from 1
// in each step.
func fake(t *testing.T, copies func(n int) (int, time.Duration)) *Bench {
	before := startTime
	startTime = time.Now() // of the bubble
	t.Cleanup(func() { startTime = before })
	var phase *Phase
	var n int
	return &Bench{
		People: 1000, Warmup: time.Second, Duration: 4 * time.Second, DeliveryTimeout: 10 * time.Second,
		SetPhase: func(p *Phase) {
			phase = p
			n = 0
		},
		Write: func(person, kind int, due time.Duration) {
			_, readers := Room(1000, person, kind)
			p := phase
			p.Sent(due, readers)
			for i := 0; i < readers && p.Has(due); i++ {
				n++
				count, delay := copies(n)
				for range count {
					if delay == 0 {
						p.Delivered(due)
					} else {
						time.AfterFunc(delay, func() { p.Delivered(due) })
					}
				}
			}
		},
	}
}

// A step fails if one delivery is lost or made twice, or if more than one in a hundred are late.
func TestStepNoticesLostAndLateDeliveries(t *testing.T) {
	for _, c := range []struct {
		name               string
		every, copies      int // what happens to one delivery in so many; the others are made once and at once
		delay              time.Duration
		passed, overloaded bool
		missing            int64
	}{
		{name: "sound", every: 1, copies: 1, passed: true},
		{name: "one is lost", every: math.MaxInt, copies: 0, missing: 1},
		{name: "one comes twice", every: math.MaxInt, copies: 2, missing: -1},
		{name: "2 % are late", every: 50, copies: 1, delay: 101 * time.Millisecond},
		{name: "2 % are just in time", every: 50, copies: 1, delay: 99 * time.Millisecond, passed: true},
		{name: "0.5 % are late", every: 200, copies: 1, delay: 5 * time.Second, passed: true},
		{name: "all are seconds behind", every: 1, copies: 1, delay: 3 * time.Second, overloaded: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := fake(t, func(n int) (int, time.Duration) {
				if (n-1)%c.every == 0 {
					return c.copies, c.delay
				}
				return 1, 0
			}).measure(t.Context(), 20, true)
			sentAsPlanned := c.overloaded || s.Messages == 20
			if s.Passed() != c.passed || s.Missing != c.missing || s.Overloaded != c.overloaded || !sentAsPlanned {
				t.Errorf("%s: passed is %v in %+v", c.name, s.Passed(), s)
			}
		})
	}
}

// Latency counts from when a message was due, so a sender that is held up fails the step.
func TestStepNoticesASenderThatIsHeldUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fake(t, func(n int) (int, time.Duration) {
			if n == 1 {
				time.Sleep(900 * time.Millisecond)
			}
			return 1, 0
		}).Measure(t.Context(), 20)
		if s.Passed() || s.Messages != 20 || s.Missing != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// The search ends within a tenth below what a system can do, even if each rate is late at its first try.
func TestSearchFindsTheHighestRate(t *testing.T) {
	for _, most := range []float64{5, 30, 100, 777, 5000} {
		var steps []Step
		searchMaxRate(func(rate float64) Step {
			s := Step{Rate: rate}
			s.Latency.Count = 1
			if rate > most || len(steps)%2 == 0 {
				s.Latency.P99 = LimitMs
			}
			steps = append(steps, s)
			return s
		})
		if best, ok := Best(steps); ok != (most >= lowestRate) || (ok && (best.Rate > most || best.Rate < most*0.9)) {
			t.Errorf("a system that can do %v has %v, %v", most, best.Rate, ok)
		}
	}
}
