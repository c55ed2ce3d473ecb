package day

import (
	"context"
	"math"
	"os"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
)

const (
	// LimitMs is the p99 latency, in milliseconds, that a step must stay below.
	LimitMs = 100
	// FirstRate is the number of messages per second in a ramp's first step.
	FirstRate = 100

	lowestRate  = 10
	highestRate = 200_000
	bisections  = 3 // narrows the gap between a passing and a failing rate to 9%
)

// A Bench measures a chat system whose users are already online.
type Bench struct {
	People  int
	Servers []int // the servers' process IDs

	// SetPhase tells the system which phase to record its messages and deliveries in from now on.
	SetPhase func(*Phase)
	// Write sends a message.
	Write Action

	Warmup, Duration time.Duration // per step
	DeliveryTimeout  time.Duration // how long to wait for deliveries after a step ends
}

// A Step holds the measurements at one rate.
type Step struct {
	Rate       float64       `json:"rate"` // target messages per second
	Messages   float64       `json:"messages_per_second"`
	Deliveries float64       `json:"deliveries_per_second"`
	Latency    gauge.Summary `json:"latency"`
	Missing    int64         `json:"missing"`    // negative if there were duplicates
	Overloaded bool          `json:"overloaded"` // the step was aborted early

	ServerCores float64 `json:"server_cores"`
	LoadCores   float64 `json:"load_cores"`
	ServerMB    float64 `json:"server_mb"` // total resident memory at the end of the step
}

// Passed reports whether every reader received every message, with a p99 below LimitMs.
func (s Step) Passed() bool {
	return !s.Overloaded && s.Missing == 0 && s.Latency.Count > 0 && s.Latency.P99 < LimitMs
}

// Best returns the passing step with the highest rate.
func Best(steps []Step) (best Step, ok bool) {
	for _, s := range steps {
		if s.Passed() && s.Rate > best.Rate {
			best = s
			ok = true
		}
	}
	return best, ok
}

// Ramp searches for the highest passing rate, and reports each step.
func (b *Bench) Ramp(ctx context.Context, report func(Step)) error {
	b.measure(ctx, FirstRate, true) // warm-up: the system may still be busy with the new connections
	searchMaxRate(func(rate float64) Step {
		s := b.measure(ctx, rate, true)
		if ctx.Err() == nil {
			report(s)
		}
		return s
	})
	return ctx.Err()
}

// searchMaxRate doubles or halves the rate until one rate has passed and one has failed, and then bisects. A step that
// failed only on latency is retried once, because a single pause of the machine can spoil a p99.
func searchMaxRate(measure func(rate float64) Step) {
	var passed, failed float64
	try := func(rate float64) {
		s := measure(rate)
		if !s.Passed() && !s.Overloaded && s.Missing == 0 {
			s = measure(rate)
		}
		if s.Passed() {
			passed = rate
		} else {
			failed = rate
		}
	}
	try(FirstRate)
	for failed == 0 && passed*2 <= highestRate {
		try(passed * 2)
	}
	for passed == 0 && failed/2 >= lowestRate {
		try(failed / 2)
	}
	for i := 0; i < bisections && passed > 0 && failed > 0; i++ {
		try(math.Round(math.Sqrt(passed * failed)))
	}
}

// Measure runs one full-length step.
func (b *Bench) Measure(ctx context.Context, rate float64) Step { return b.measure(ctx, rate, false) }

// measure runs one step. If mayGiveUp is set, it aborts once the system is a second behind, because the step has failed
// by then and a longer backlog would disturb the next one.
func (b *Bench) measure(ctx context.Context, rate float64, mayGiveUp bool) Step {
	s := Step{Rate: rate}
	p := NewPhase(Clock()+b.Warmup, b.Duration)
	b.SetPhase(p)
	writing, stop := context.WithCancel(ctx)
	defer stop()
	var writer sync.WaitGroup
	writer.Go(func() {
		OpenLoopLoad{People: b.People, PerSecond: rate, Do: b.Write}.Run(writing, p.From-b.Warmup, p.To)
	})

	sleepUntil(ctx, p.From)
	servers := b.sumOverServers(gauge.CPU)
	load := gauge.CPU(os.Getpid())
	begin := Clock()
	length := time.Duration(0)
	dueBefore := int64(0) // deliveries expected as of one second ago
	for length < b.Duration && !s.Overloaded && ctx.Err() == nil {
		length = min(length+time.Second, b.Duration)
		sleepUntil(ctx, p.From+length)
		s.Overloaded = mayGiveUp && length < b.Duration && p.Latencies.Count() < dueBefore
		dueBefore = p.Expected.Load()
	}
	seconds := (Clock() - begin).Seconds()
	s.ServerCores = (b.sumOverServers(gauge.CPU) - servers) / seconds
	s.LoadCores = (gauge.CPU(os.Getpid()) - load) / seconds
	s.ServerMB = b.sumOverServers(gauge.ResidentMB)
	if s.Overloaded {
		stop()
	}
	writer.Wait()

	s.Missing = p.Await(ctx, b.DeliveryTimeout)
	s.Latency = p.Latencies.Summary()
	s.Messages = float64(p.Messages.Load()) / length.Seconds()
	s.Deliveries = float64(s.Latency.Count) / length.Seconds()
	return s
}

func (b *Bench) sumOverServers(of func(pid int) float64) (sum float64) {
	for _, pid := range b.Servers {
		sum += of(pid)
	}
	return sum
}
