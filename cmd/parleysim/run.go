package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"parley/internal/sys/revision"
	"parley/sim"
	"parley/sim/plan"
)

// runCommand is `parleysim run`.
type runCommand struct {
	stdio
	conditions
	seed, plan, save string
	panics, shrink   bool
	json             bool
}

func newRun(io stdio) *cobra.Command {
	c := &runCommand{stdio: io}
	cmd := &cobra.Command{
		Use: "run --seed=SEED|--plan=FILE", Short: "Run one simulation",
		Long: `Run one simulation. If a check fails, the command prints a failure report. Otherwise it describes
what happened, which parts of the plan had no effect, and what became of the messages. To visualize a
run, use report or play.

A seed is a number or any text, such as a commit ID. A plan is an editable JSON file, which you can
get from run --save, shrink or fleet --out.

With --shrink, a failing run is reduced to a minimal plan first, as by parleysim shrink.`,
		Example: `  parleysim run --seed=4711 --save=plan.json
  parleysim run --plan=plan.json`,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	f := cmd.Flags()
	c.flags(f, string(plan.Lite))
	f.StringVar(&c.seed, "seed", "", seedHelp)
	f.StringVar(&c.plan, "plan", "", planHelp)
	f.StringVar(&c.save, "save", "", "write the plan to `FILE`, naming the server or client that each fault hit")
	f.BoolVar(&c.panics, "panics", false, "crash on a runtime error with Go's full stack trace instead of a report")
	f.BoolVar(&c.shrink, "shrink", false, "if the run fails, reduce it to a minimal plan and report that plan")
	f.BoolVar(&c.json, "json", false, "print the result as JSON, like a \"seed\" line of fleet --json --each")
	return cmd
}

func (c *runCommand) run(ctx context.Context) error {
	if c.shrink && (len(c.noCheckers) > 0 || c.only != "" || c.twin) {
		return usage("--shrink cannot be combined with --no-checker, --only-checker or --twin")
	}
	r, err := await(ctx, func() (sim.Result, error) {
		p, err := c.chosen(c.stdio, c.seed, c.plan)
		if err != nil {
			return sim.Result{}, err
		}
		return c.world(p, sim.Options{Panics: c.panics}), nil
	})
	if err != nil {
		return err
	}
	p := r.Plan
	if c.save != "" {
		if err := writePlan(c.save, &r.Pinned); err != nil {
			return err
		}
	}
	// Shrinking doesn't use the wire codec, so it can't reproduce a codec's failure.
	if r.Failure != nil && c.shrink && r.Failure.Checker != "codec" {
		shrinker := shrinkCommand{stdio: c.stdio, conditions: c.conditions, plan: c.plan, jobs: runtime.GOMAXPROCS(0), json: c.json}
		return shrinker.shrinkPlan(ctx, p)
	}
	if c.json {
		return c.printJSON(&r)
	}
	if r.Failure != nil {
		failed, err := await(ctx, func() (*sim.Case, error) { return c.caseOf(&r, c.repro(&p, c.plan)), nil })
		if err != nil {
			return err
		}
		fmt.Fprint(c.out, sim.Card(failed))
		return said(exitNo)
	}
	fmt.Fprint(c.out, sim.PassReport(&r, c.picture(&p, c.plan)))
	return nil
}

// printJSON prints the result of a run for programs.
func (c *runCommand) printJSON(r *sim.Result) error {
	o := outcomeOf(r)
	(&voice{out: c.out}).line(newSeedLine(&o))
	if r.Failure != nil {
		return said(exitNo)
	}
	return nil
}

// picture is the command that draws the world. report turns no checker off, and runs no world twice.
func (c *conditions) picture(p *sim.Plan, file string) string {
	drawn := conditions{noFaults: c.noFaults}
	return strings.Replace(drawn.repro(p, file), " run --", " report --html=run.html --", 1)
}

func writePlan(name string, p *sim.Plan) error {
	if err := os.WriteFile(name, p.Encode(), 0o666); err != nil {
		return fmt.Errorf("save the plan: %w", err)
	}
	return nil
}

// chosen gives the plan of a seed or of a file, under the conditions.
func (c *conditions) chosen(io stdio, seed, file string) (sim.Plan, error) {
	if err := c.check(); err != nil {
		return sim.Plan{}, err
	}
	switch {
	case (seed == "") == (file == ""):
		return sim.Plan{}, usage("pass either --seed or --plan")
	case file != "":
		p, err := readPlan(io, file)
		if err != nil {
			return p, err
		}
		return c.apply(p), nil
	}
	return c.plan(sim.SeedOf(seed)), nil
}

// repro is the command that runs a plan of a file, or of a seed.
func (c *conditions) repro(p *sim.Plan, file string) string {
	if file != "" {
		return fmt.Sprintf("%s run --plan=%s%s", self(), file, c.words())
	}
	return c.again(p)
}

// caseOf runs a world that has failed once more, with a tape, so that a card can explain it.
func (c *conditions) caseOf(r *sim.Result, repro string) *sim.Case {
	told := sim.Case{Result: *r, Repro: repro, Build: build()}
	if r.Failure.Checker != twin {
		told.Tape = &sim.Tape{}
		told.Result = guarded(r.Plan, sim.Options{Tape: told.Tape, Without: c.noCheckers})
		askPorcupine(&told)
	}
	return &told
}

// build returns this program's commit and Go version.
var build = sync.OnceValue(revision.Describe)
