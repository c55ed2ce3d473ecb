package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/sim"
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
		Use: "crashes --seed=SEED|--plan=FILE", Short: "Let replicas and clients die at every moment of a short world",
		Long: "crashes runs a short world of the seed, or that of a plan, and then again for each moment at which\n" +
			"a replica or its disk had just done something: one replica dies there, or all do, and the save in\n" +
			"flight is found gone, whole, half written, or written and not synced. Then each client dies after\n" +
			"each step of its own or of its outbox. It stops at the first crash that makes a check fail.",
		RunE: func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	f := cmd.Flags()
	c.flags(f, string(sim.Lite))
	_ = f.MarkHidden("profile")
	f.StringVar(&c.seed, "seed", "", "a short world of this seed")
	f.StringVar(&c.plan, "plan", "", "the world of the plan in `FILE`; - is standard input")
	f.DurationVar(&c.down, "down", 400*time.Millisecond, "how long a crashed process stays down")
	f.StringVar(&c.save, "save", "", "write the plan that fails to `FILE`")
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
	fmt.Fprintf(c.out, "%d moments, %d worlds: nothing found\n", len(points), worlds)
	return nil
}

// found tells of a world that fails, and keeps its plan, for it has no seed.
func (c *crashes) found(r *sim.Result) error {
	repro := "go run ./cmd/parleysim crashes --save=FILE with the same flags writes the plan"
	if c.save != "" {
		if err := writePlan(c.save, &r.Pinned); err != nil {
			return err
		}
		repro = c.repro(&r.Pinned, c.save)
	}
	fmt.Fprint(c.out, c.card(r, repro))
	return said(exitNo)
}
