package main

import (
	"context"
	"fmt"
	"io"
	"iter"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"parley/realnet/progress"
	"parley/sim"
	"parley/sim/plan"
)

// fleet is `parleysim fleet`: many worlds on all cores. Whatever the number of workers, what it says of
// a set of seeds is the same, but for the time it took.
type fleet struct {
	stdio
	conditions
	text  string // of --seeds
	seeds seedSet
	jobs  int
	out   string // directory for plans that fail
	json  bool
	each  bool
	first bool
	blind bool // no canary
	large bool // failures are left as they are
	most  int  // plans tried to make one small

	details bool // list every count
}

func newFleet(io stdio) *cobra.Command {
	c := &fleet{stdio: io}
	cmd := &cobra.Command{
		Use: "fleet --seeds=A-B", Short: "Run many simulations on all cores",
		Long: `Run one simulation per seed and print a summary. Similar failures are reported once, and the first
failure of each kind is shrunk. Pass --out to save its original plan, its shrunk plan and an HTML
report.

The command fails if any run fails, or if 8 of 24 consecutive failovers are slower than usual. It
also fails if coverage is too low:

  50 or more runs      In over 10% of runs, under 20% of client attempts get a response or
                       Porcupine has no response to check.
  500 or more runs     Porcupine reaches a verdict on under 95% of acknowledged sends or page reads.
  10,000 or more runs  A fault type never occurs, a checker never runs, or no run reaches one of the
                       common coverage points (named situations, such as "invite refused").

One extra run, the canary, tests the checkers: a disk loses synced data, which they must detect.

The summary is short, and --details adds every count. With --json, the command instead writes one
JSON object per line: "failure" for each new failure, "progress" every 30 seconds, "seed" for each
run if you pass --each, and "summary" at the end. Press Ctrl+C to stop early and print the summary so
far.`,
		Example: `  parleysim fleet --seeds=1-1000
  parleysim fleet --seeds=1-200 --profile=std --first --out=failures`,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	f := cmd.Flags()
	c.flags(f, mixed)
	f.StringVar(&c.text, "seeds", "", "the seeds to run: a range `A-B`, or a list such as 1-5,9")
	f.IntVar(&c.jobs, "jobs", runtime.GOMAXPROCS(0), jobsHelp)
	f.StringVar(&c.out, "out", "", "save the plans and HTML reports of failures in `DIR`")
	f.BoolVar(&c.json, "json", false, "write one JSON object per line")
	f.BoolVar(&c.each, "each", false, "print a line for every run, even if it passes")
	f.BoolVar(&c.details, "details", false, "also list the faults, checks and coverage points")
	f.BoolVar(&c.first, "first", false, "stop after the first failure")
	f.BoolVar(&c.large, "no-shrink", false, "do not shrink failures")
	f.IntVar(&c.most, "most", 0, mostHelp)
	f.BoolVar(&c.blind, "no-canary", false, "skip the extra run that tests the checkers")
	return cmd
}

func (c *fleet) check() (err error) {
	if c.text == "" {
		return usage("fleet needs --seeds=A-B")
	}
	if c.seeds, err = parseSeeds(c.text); err != nil {
		return err
	}
	if c.jobs < 1 {
		return usage("--jobs=%d: must be at least 1", c.jobs)
	}
	return c.conditions.check()
}

func (c *fleet) run(ctx context.Context) error {
	if err := c.check(); err != nil {
		return err
	}
	if c.out != "" {
		if err := os.MkdirAll(c.out, 0o777); err != nil {
			return err
		}
	}
	t := newTally(&c.conditions)
	line := progress.New(c.stdio.err)
	c.stdio.out = line.Above(c.stdio.out)
	voice := c.voice(t)
	if !c.blind {
		t.Canary, _ = await(ctx, func() (string, error) { return c.canary(), nil }) // t.close notes an interruption
	}
	var failed error
	start := time.Now()
	end := line.Start("running simulations", int64(c.seeds.count()), progress.Items)
	for o := range c.outcomes(ctx) {
		line.Add(1)
		isNew := t.add(&o)
		if isNew && failed == nil {
			failed = c.keep(t, &o)
		}
		voice.outcome(&o, isNew)
		if failed != nil || c.first && o.failure != nil {
			break
		}
	}
	end()
	t.close(time.Since(start), ctx.Err() != nil)
	if failed == nil && !c.large {
		end = line.Start("shrinking failures", 0, progress.Items)
		failed = c.shrinkAll(ctx, t, voice)
		end()
	}
	voice.summary()
	switch {
	case failed != nil:
		return failed
	case t.Canary == canaryLived:
		return &exitError{exitBlind, fmt.Errorf("the self-test failed: the checkers missed a disk that loses synced data"), "to investigate, run a plan that has a lying-disk fault with parleysim run --plan"}
	case t.Interrupted:
		return said(exitInterrupted)
	case len(t.Failures) > 0 || len(t.Holes) > 0:
		return said(exitNo)
	}
	return nil
}

// shrinkAll makes the first of each kind of failure small. It skips runs that exceeded their budget, and
// failures that take several runs to show.
func (c *fleet) shrinkAll(ctx context.Context, t *tally, voice *voice) error {
	for _, f := range t.Failures {
		if f.Checker == budget || f.Checker == twin || f.Checker == failover || len(c.noCheckers) > 0 || ctx.Err() != nil {
			continue
		}
		s := shrink(ctx, f.pinned, c.jobs, c.most)
		if s.Signature == "" {
			continue // the plan as it struck fails no more: told as it was found
		}
		now := sizeOf(&s.Now.Plan)
		f.Small = &now
		if c.out != "" {
			if err := c.keepSmall(f, &s); err != nil {
				return err
			}
		}
		voice.shrunk(f, &s)
	}
	return nil
}

// keepSmall writes a small plan, and the page about it.
func (c *fleet) keepSmall(f *failure, s *sim.Shrunk) error {
	base := strings.TrimSuffix(f.Plan, ".json")
	f.SmallPlan = base + "-small.json"
	if err := os.WriteFile(f.SmallPlan, s.Now.Plan.Encode(), 0o666); err != nil {
		return fmt.Errorf("save the shrunk plan: %w", err)
	}
	told := sim.Case{Tape: &sim.Tape{}, Was: s, Repro: c.repro(&s.Now.Plan, f.SmallPlan), Build: build()}
	told.Result = guarded(s.Now.Plan, sim.Options{Tape: told.Tape})
	askPorcupine(&told)
	return writeFile(base+".html", func(w io.Writer) error { return sim.WriteReport(w, &told) })
}

// canary runs the world that must fail, from its own written plan, as whoever repeats a failure would.
func (c *fleet) canary() string {
	var first uint64
	for first = range c.seeds.all() {
		break
	}
	p := sim.Canary(first)
	r := c.world(p, sim.Options{})
	if r.Failure == nil {
		return canaryLived
	}
	again, err := decode(r.Pinned.Encode())
	if err != nil {
		return canaryLived
	}
	if second := c.world(again, sim.Options{}); second.Signature() != r.Signature() {
		return canaryLived
	}
	return "died of " + r.Failure.Checker
}

const canaryLived = "lived"

// outcome is what became of one world, without what takes memory.
type outcome struct {
	order   int
	seed    uint64
	profile sim.Profile
	stats   sim.Stats
	asked   int // operations of the plan, without rests
	trace   uint64
	failure *sim.Failure
	sign    string   // its signature
	pinned  sim.Plan // if it failed
	again   string   // the command that shows the failure, if this world alone does not
}

// try runs the world of a seed.
func (c *conditions) try(order int, seed uint64) outcome {
	r := c.world(c.plan(seed), sim.Options{})
	o := outcomeOf(&r)
	o.order = order
	return o
}

func outcomeOf(r *sim.Result) outcome {
	p := &r.Plan
	o := outcome{seed: p.Seed, profile: p.Profile, stats: r.Stats, trace: r.Trace, failure: r.Failure}
	for _, op := range p.Ops {
		if op.Kind != plan.DoRest {
			o.asked++
		}
	}
	if r.Failure != nil {
		o.sign, o.pinned = r.Signature(), r.Pinned
	}
	return o
}

// outcomes runs all worlds, some at a time, and gives what became of them in the order of the seeds.
// When the caller has heard enough, or ctx ends, no further world begins. It doesn't wait for
// runs in progress after ctx ends, because they may be stuck.
func (c *fleet) outcomes(ctx context.Context) func(yield func(outcome) bool) {
	return func(yield func(outcome) bool) {
		interrupted := ctx.Done()
		ctx, cancel := context.WithCancel(ctx)
		type task struct {
			order int
			seed  uint64
		}
		tasks, done := make(chan task), make(chan outcome, c.jobs)
		var workers sync.WaitGroup
		workers.Go(func() {
			defer close(tasks)
			order := 0
			for seed := range c.seeds.all() {
				select {
				case tasks <- task{order, seed}:
					order++
				case <-ctx.Done():
					return
				}
			}
		})
		for range c.jobs {
			workers.Go(func() {
				for t := range tasks {
					o := c.try(t.order, t.seed)
					select {
					case done <- o:
					case <-interrupted:
						return
					}
					if c.first && o.failure != nil { // nobody will ask for a later world
						return
					}
				}
			})
		}
		go func() {
			workers.Wait()
			close(done)
		}()
		finished := receiveUntil(interrupted, done)
		inOrder(finished, yield)
		cancel()
		for range finished { // worlds under way end by themselves
		}
	}
}

// receiveUntil yields the outcomes from done until done or interrupted is closed.
func receiveUntil(interrupted <-chan struct{}, done <-chan outcome) iter.Seq[outcome] {
	return func(yield func(outcome) bool) {
		for {
			select {
			case o, ok := <-done:
				if !ok || !yield(o) {
					return
				}
			case <-interrupted:
				return
			}
		}
	}
}

// inOrder gives outcomes on in the order of their seeds, until nobody wants more.
func inOrder(done iter.Seq[outcome], yield func(outcome) bool) {
	waiting, next := map[int]outcome{}, 0
	for o := range done {
		waiting[o.order] = o
		for {
			o, ok := waiting[next]
			if !ok {
				break
			}
			delete(waiting, next)
			next++
			if !yield(o) {
				return
			}
		}
	}
}
