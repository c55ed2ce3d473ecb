package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/spf13/cobra"

	"parley/realnet/progress"
)

// rareConditions implements `parleysim conditions`.
type rareConditions struct {
	fleet
	prefix  string
	percent int

	mu         sync.Mutex // guards the fields below
	probes     []conditionProbe
	passedRuns int // number of simulation runs that have passed
}

func newConditions(io stdio) *cobra.Command {
	c := &rareConditions{fleet: fleet{stdio: io, conditions: conditions{codec: "copy"}}}
	cmd := &cobra.Command{
		Use: "conditions --seeds=A-B", Short: "List the conditions in core that simulations rarely cover both ways",
		Long: `Run many simulations and count, for each condition in core, the runs in which it was true and the
runs in which it was false. Conditions that rarely or never take one of the two values are listed,
because bugs behind them would be found late or not at all. Each operand of && and || is counted
separately. Conditions that lead directly to a panic are ignored.

The command builds an instrumented simulator, so it requires Go and a Parley checkout. It does not
modify the checkout.`,
		Example: "  parleysim conditions --seeds=1-200 --in=core/chat/room",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	f := cmd.Flags()
	f.StringVar(&c.text, "seeds", "1-200", "the seeds to run: a range `A-B`, or a list such as 1-5,9")
	f.StringVar(&c.profile, "profile", "std", "simulation size: lite, std, long or mixed")
	f.StringVar(&c.prefix, "in", "core/", "include only files whose paths start with `PREFIX`")
	f.IntVar(&c.percent, "seldom", 2, "treat a value as rare if it occurs in at most `PERCENT` of runs")
	f.IntVar(&c.jobs, "jobs", runtime.GOMAXPROCS(0), jobsHelp)
	f.BoolVar(&c.json, "json", false, "write one JSON object for each listed condition")
	return cmd
}

func (c *rareConditions) run(ctx context.Context) error {
	if err := c.check(); err != nil {
		return err
	}
	if c.percent < 0 || c.percent > 100 {
		return usage("--seldom=%d: must be between 0 and 100", c.percent)
	}
	dir, err := os.MkdirTemp("", "conditions")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program := filepath.Join(dir, "probed.exe")
	line := progress.New(c.err)
	end := line.Start("building the simulator", 0, progress.Items)
	c.probes, err = buildInstrumented(ctx, program, c.prefix)
	end()
	if err != nil {
		return err
	}
	end = line.Start("running worlds", int64(c.seeds.count()), progress.Items)
	err = c.runSimulations(ctx, program, func() { line.Add(1) })
	end()
	if c.passedRuns > 0 {
		c.printReport()
	}
	return err
}

// runSimulations runs each seed in its own process, because the probe counters are global. It stops at the first
// failing run.
func (c *rareConditions) runSimulations(ctx context.Context, program string, done func()) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var running sync.WaitGroup
	places := make(chan struct{}, c.jobs)
	for seed := range c.seeds.all() {
		places <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			if err := c.runSeed(ctx, program, seed); err != nil {
				stop(err)
			}
			done()
			<-places
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

func (c *rareConditions) runSeed(ctx context.Context, program string, seed uint64) error {
	var failure bytes.Buffer
	p := c.plan(seed)
	cmd := exec.CommandContext(ctx, program)
	cmd.Stdin = bytes.NewReader(p.Encode())
	cmd.Stderr = &failure
	seen, err := cmd.Output()
	if err != nil {
		return &exitError{exitNo, fmt.Errorf("run seed %d: %w\n%s", seed, err, &failure),
			fmt.Sprintf("parleysim run --seed=%d --profile=%s explains it", seed, p.Profile)}
	}
	c.add(seen)
	return nil
}

// add adds the output of one run of probeProgram to the counts.
func (c *rareConditions) add(seen []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passedRuns++
	for i, values := range seen {
		c.probes[i].True += int(values & 1)
		c.probes[i].False += int(values >> 1)
	}
}

func (c *rareConditions) printReport() {
	var never, seldom int
	for _, p := range c.probes {
		switch rarer := min(p.True, p.False); {
		case rarer == 0:
			never++
		case 100*rarer <= c.percent*c.passedRuns:
			seldom++
		default:
			continue
		}
		if c.json {
			_ = json.NewEncoder(c.stdio.out).Encode(p)
		} else {
			fmt.Fprintf(c.stdio.out, "%s:%d: %s: %.100s\n", p.File, p.Line, p.verdict(), p.Text)
		}
	}
	if !c.json {
		fmt.Fprintf(c.stdio.out, "Checked %d conditions in %d runs: %d never took both values, and %d rarely did.\n",
			len(c.probes), c.passedRuns, never, seldom)
	}
}

func (p conditionProbe) verdict() string {
	switch {
	case p.True+p.False == 0:
		return "never reached"
	case p.True == 0:
		return "never true"
	case p.False == 0:
		return "never false"
	}
	return fmt.Sprintf("true in %d, false in %d", p.True, p.False)
}
