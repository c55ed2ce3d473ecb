package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/sim"
	"parley/sim/plan"
)

// crashes is `parleysim crashes`: every crash point of one plan.
type crashes struct {
	stdio
	conditions
	seed, plan string
	down       time.Duration
	save       string
}

func newCrashes(io stdio) *cobra.Command {
	c := &crashes{stdio: io}
	cmd := &cobra.Command{
		Use: "crashes --seed=SEED|--plan=FILE", Short: "Inject a crash at every step of a short simulation",
		Long: `Repeat a short simulation many times, injecting a crash at a different step each time.

After each step of a server or its disk, the simulator crashes either that server or all servers. A
write in progress may be lost, completed, half written, or written but not synced. Each client is
also crashed after every step of the client or its outbox. The command stops at the first failure.`,
		Example: "  parleysim crashes --seed=7 --save=failure.json",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	f := cmd.Flags()
	c.flags(f, string(plan.Lite))
	_ = f.MarkHidden("profile")
	f.StringVar(&c.seed, "seed", "", "generate a short simulation from this seed (a number or any text)")
	f.StringVar(&c.plan, "plan", "", planHelp)
	f.DurationVar(&c.down, "down", 400*time.Millisecond, "how long a crashed process stays down")
	f.StringVar(&c.save, "save", "", "write the failing plan to `FILE`")
	return cmd
}

func (c *crashes) run(ctx context.Context) error {
	p, err := c.chosen(c.stdio, c.seed, c.plan)
	if err != nil {
		return err
	}
	if c.plan == "" {
		p = c.apply(sim.Short(sim.SeedOf(c.seed)))
	}
	// Listing the crash points runs the plan without protection from panics and endless loops.
	if r := c.world(p, sim.Options{}); r.Failure != nil && len(r.Failure.Stack) > 0 {
		return c.found(&r)
	}
	points, worlds := append(sim.Points(p), sim.ClientPoints(p)...), 0
	for _, at := range points {
		for _, q := range at.Deaths(p, sim.Span(c.down)) {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			worlds++
			if r := c.world(q, sim.Options{}); r.Failure != nil {
				return c.found(&r)
			}
		}
	}
	fmt.Fprintf(c.out, "PASS: %d crash points in %d runs, no failures\n", len(points), worlds)
	return nil
}

// found tells of a world that fails, and keeps its plan, for it has no seed.
func (c *crashes) found(r *sim.Result) error {
	repro := "run this command again with --save=FILE to write the failing plan"
	if c.save != "" {
		if err := writePlan(c.save, &r.Pinned); err != nil {
			return err
		}
		repro = c.repro(&r.Pinned, c.save)
	}
	fmt.Fprint(c.out, sim.Card(c.caseOf(r, repro)))
	return said(exitNo)
}
