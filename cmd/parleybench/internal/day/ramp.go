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
	// LimitMs is the p99 that a step must stay below.
	LimitMs = 100
	// FirstRate is the messages a second of a ramp's first step.
	FirstRate = 100

	lowestRate  = 10
	highestRate = 200_000
	bisections  = 3 // leave 9 % between the best rate and one that failed
)

// A Bench measures a chat system whose people are online.
type Bench struct {
	People  int
	Servers []int // process ids

	// Count names the phase in which the system counts its messages and deliveries from now on.
	Count func(*Phase)
	// Write sends a message.
	Write Action

	Warmup, Duration time.Duration // of each step
	Patience         time.Duration // for deliveries after the end of a step
}

// A Step is what was measured at one rate.
type Step struct {
	Rate       float64       `json:"rate"` // messages that were due a second
	Messages   float64       `json:"messages_per_second"`
	Deliveries float64       `json:"deliveries_per_second"`
	Latency    gauge.Summary `json:"latency"`
	Missing    int64         `json:"missing"`    // negative: too many were delivered
	Overloaded bool          `json:"overloaded"` // it was ended early

	ServerCores float64 `json:"server_cores"`
	LoadCores   float64 `json:"load_cores"`
	ServerMB    float64 `json:"server_mb"` // of all servers together, at its end
}

// Passed says whether every reader got every message, and soon enough.
func (s Step) Passed() bool {
	return !s.Overloaded && s.Missing == 0 && s.Latency.Count > 0 && s.Latency.P99 < LimitMs
}

// Best is the step with the highest rate that passed.
func Best(steps []Step) (best Step, ok bool) {
	for _, s := range steps {
		if s.Passed() && s.Rate > best.Rate {
			best = s
			ok = true
		}
	}
	return best, ok
}

// Ramp looks for the highest rate that passes, and reports each step.
func (b *Bench) Ramp(ctx context.Context, report func(Step)) error {
	b.measure(ctx, FirstRate, true) // does not count: the system may still be busy with everybody's arrival
	search(func(rate float64) Step {
		s := b.measure(ctx, rate, true)
		if ctx.Err() == nil {
			report(s)
		}
		return s
	})
	return ctx.Err()
}

// search doubles or halves the rate until one has passed and one has failed, and then bisects.
// A step that was only late gets a second try, because one pause of the machine can spoil a p99.
func search(measure func(rate float64) Step) {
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

// Measure makes one step of full length.
func (b *Bench) Measure(ctx context.Context, rate float64) Step { return b.measure(ctx, rate, false) }

// measure may give up when the system is a second behind. The step has failed by then, and a longer queue
// would spoil the next.
func (b *Bench) measure(ctx context.Context, rate float64, mayGiveUp bool) Step {
	s := Step{Rate: rate}
	p := NewPhase(Clock()+b.Warmup, b.Duration)
	b.Count(p)
	writing, stop := context.WithCancel(ctx)
	defer stop()
	var writer sync.WaitGroup
	writer.Go(func() { Habit{People: b.People, PerSecond: rate, Do: b.Write}.Pace(writing, p.From-b.Warmup, p.To) })

	sleepUntil(ctx, p.From)
	servers := b.sum(gauge.CPU)
	load := gauge.CPU(os.Getpid())
	begin := Clock()
	length := time.Duration(0)
	dueBefore := int64(0) // deliveries that were expected a second ago
	for length < b.Duration && !s.Overloaded && ctx.Err() == nil {
		length = min(length+time.Second, b.Duration)
		sleepUntil(ctx, p.From+length)
		s.Overloaded = mayGiveUp && length < b.Duration && p.Latencies.Count() < dueBefore
		dueBefore = p.Expected.Load()
	}
	seconds := (Clock() - begin).Seconds()
	s.ServerCores = (b.sum(gauge.CPU) - servers) / seconds
	s.LoadCores = (gauge.CPU(os.Getpid()) - load) / seconds
	s.ServerMB = b.sum(gauge.ResidentMB)
	if s.Overloaded {
		stop()
	}
	writer.Wait()

	s.Missing = p.Await(ctx, b.Patience)
	s.Latency = p.Latencies.Summary()
	s.Messages = float64(p.Messages.Load()) / length.Seconds()
	s.Deliveries = float64(s.Latency.Count) / length.Seconds()
	return s
}

func (b *Bench) sum(of func(pid int) float64) (sum float64) {
	for _, pid := range b.Servers {
		sum += of(pid)
	}
	return sum
}
