package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"parley/sim"
	"parley/sim/plan"
)

// shrinkCommand is `parleysim shrink`, and `parleysim report`, which shrinks first if so wanted.
type shrinkCommand struct {
	stdio
	conditions
	seed, plan string
	out        string // the small plan
	html, log  string
	jobs, most int
	json       bool
}

func newShrink(io stdio) *cobra.Command {
	c := &shrinkCommand{stdio: io}
	cmd := &cobra.Command{
		Use: "shrink --plan=FILE|--seed=SEED", Short: "Reduce a failing simulation to a minimal plan",
		Long: `Remove faults, operations, clients and servers from a failing simulation for as long as it still
fails in the same way. The command saves the smallest plan that it finds and prints that plan's
failure report.

Press Ctrl+C to stop searching and keep the smallest plan so far. The exit code is 1 because the
simulation still fails.`,
		Example: "  parleysim shrink --plan=failure.json --out=small.json --html=small.html",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context(), true) },
	}
	c.common(cmd)
	f := cmd.Flags()
	f.StringVar(&c.out, "out", "", "write the shrunk plan to `FILE` (default: a temporary file)")
	f.StringVar(&c.html, "html", "", "write an HTML timeline of the shrunk run to `FILE`")
	f.BoolVar(&c.json, "json", false, "print the size and path of the shrunk plan as JSON")
	f.IntVar(&c.most, "most", 0, mostHelp)
	f.IntVar(&c.jobs, "jobs", runtime.GOMAXPROCS(0), jobsHelp)
	return cmd
}

func newReport(io stdio) *cobra.Command {
	c := &shrinkCommand{stdio: io}
	cmd := &cobra.Command{
		Use: "report --plan=FILE|--seed=SEED", Short: "Write an HTML report or a text log of a simulation",
		Long: `Draw a timeline of a passing or failing run, showing server roles, faults and client calls. You can
zoom in to individual packets and follow a single message. The report is one HTML file that works
offline.

With --log, the command writes a text log with one line per event and one column per server or
client.`,
		Example: "  parleysim report --seed=4711 --html=run.html",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.html == "" && c.log == "" {
				return usage("report needs --html=FILE or --log=FILE")
			}
			return c.run(cmd.Context(), false)
		},
	}
	c.common(cmd)
	f := cmd.Flags()
	f.StringVar(&c.html, "html", "", "write the HTML report to `FILE`")
	f.StringVar(&c.log, "log", "", "write the log to `FILE`")
	return cmd
}

func (c *shrinkCommand) common(cmd *cobra.Command) {
	f := cmd.Flags()
	c.flags(f, string(plan.Lite))
	_ = f.MarkHidden("twin")       // two runs say nothing here
	_ = f.MarkHidden("no-checker") // what is left out cannot be what is told
	f.StringVar(&c.seed, "seed", "", seedHelp)
	f.StringVar(&c.plan, "plan", "", planHelp)
}

func (c *shrinkCommand) run(ctx context.Context, small bool) error {
	if len(c.noCheckers) > 0 || c.twin {
		return usage("--no-checker and --twin apply only to run, fleet, replay and crashes")
	}
	p, err := await(ctx, func() (sim.Plan, error) { return c.chosen(c.stdio, c.seed, c.plan) })
	if err != nil {
		return err
	}
	if small {
		return c.shrinkPlan(ctx, p)
	}
	told, err := await(ctx, func() (*sim.Case, error) { return c.record(p, c.plan), nil })
	if err != nil {
		return err
	}
	return c.tell(told)
}

// shrinkPlan minimises a failing plan, saves the result and prints its report.
func (c *shrinkCommand) shrinkPlan(ctx context.Context, p sim.Plan) error {
	s := shrink(ctx, p, c.jobs, c.most)
	if s.Signature == "" {
		return cmp.Or(ctx.Err(), fmt.Errorf("nothing to shrink, because the run of seed %d passes", p.Seed))
	}
	if c.out == "" {
		name, _ := s.Keep()
		c.out = filepath.Join(os.TempDir(), name)
	}
	if err := os.WriteFile(c.out, s.Now.Plan.Encode(), 0o666); err != nil {
		return fmt.Errorf("write the plan: %w", err)
	}
	told := c.record(s.Now.Plan, c.out)
	told.Was = &s
	return c.tell(told)
}

// record runs a plan for a report. file is where the plan is saved, or "" if its seed generates it.
func (c *shrinkCommand) record(p sim.Plan, file string) *sim.Case {
	told := &sim.Case{Tape: &sim.Tape{}, Repro: c.repro(&p, file), Report: c.html, Log: c.log, Build: build()}
	told.Result = guarded(p, sim.Options{Tape: told.Tape})
	askPorcupine(told)
	return told
}

// tell writes the files that are wanted, and prints the card.
func (c *shrinkCommand) tell(told *sim.Case) error {
	for _, file := range []struct {
		name  string
		write func(io.Writer, *sim.Case) error
	}{{c.html, sim.WriteReport}, {c.log, sim.WriteLog}} {
		if file.name == "" {
			continue
		}
		if err := writeFile(file.name, func(w io.Writer) error { return file.write(w, told) }); err != nil {
			return err
		}
	}
	switch {
	case c.json:
		return c.sizes(told.Was)
	case told.Result.Failure == nil:
		picture := c.picture(&told.Result.Plan, c.plan)
		if c.html != "" {
			picture = "open " + c.html + " in a browser"
		}
		fmt.Fprint(c.stdio.out, sim.PassReport(&told.Result, picture))
		return nil
	}
	fmt.Fprint(c.stdio.out, sim.Card(told))
	return said(exitNo)
}

// size is how large a plan is.
type size struct {
	Faults     int `json:"faults"`
	Exiles     int `json:"exiles,omitempty"`
	Ops        int `json:"ops"`
	Deviations int `json:"deviations,omitempty"`
	Replicas   int `json:"replicas"`
	Clients    int `json:"clients"`

	took time.Duration // of processor time, to find it
}

func sizeOf(p *sim.Plan) size {
	exiles := p.Items() - len(p.Faults) - len(p.Ops) - len(p.Deviations)
	return size{Faults: len(p.Faults), Exiles: exiles, Ops: len(p.Ops), Deviations: len(p.Deviations), Replicas: p.Voters, Clients: p.Clients}
}

// sizes prints what was and what is.
func (c *shrinkCommand) sizes(s *sim.Shrunk) error {
	v := voice{out: c.stdio.out}
	v.line(struct {
		V         int    `json:"v"`
		T         string `json:"t"`
		Signature string `json:"signature"`
		Was       size   `json:"was"`
		Now       size   `json:"now"`
		Tried     int    `json:"tried"`
		Plan      string `json:"plan"`
	}{1, "shrunk", s.Signature, sizeOf(&s.Was.Plan), sizeOf(&s.Now.Plan), s.Tried, c.out})
	return said(exitNo)
}

// shrink makes a plan small on so many cores.
func shrink(ctx context.Context, p sim.Plan, jobs, most int) sim.Shrunk {
	return sim.Shrink(sim.ShrinkOptions{Plan: p, Most: most, Options: watched(sim.Options{}), Try: func(trials []sim.Trial, good func(sim.Result) bool) []sim.Result {
		return tryAll(ctx, trials, good, jobs)
	}})
}

// tryAll runs trials, some at a time and those in front first, until one is good and all before it have
// been run. When ctx ends it gives none, which ends the search.
func tryAll(ctx context.Context, trials []sim.Trial, good func(sim.Result) bool, jobs int) []sim.Result {
	results := make([]sim.Result, len(trials))
	var next, best atomic.Int64
	best.Store(int64(len(trials)))
	var workers sync.WaitGroup
	for range min(jobs, len(trials)) {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < best.Load() && ctx.Err() == nil; i = next.Add(1) - 1 {
				results[i] = trials[i].Run()
				if good(results[i]) {
					lower(&best, i)
				}
			}
		})
	}
	_, err := await(ctx, func() (any, error) {
		workers.Wait()
		return nil, ctx.Err()
	})
	if err != nil {
		return nil
	}
	return results
}

// lower sets v to n if that is less.
func lower(v *atomic.Int64, n int64) {
	for was := v.Load(); n < was && !v.CompareAndSwap(was, n); was = v.Load() {
	}
}
