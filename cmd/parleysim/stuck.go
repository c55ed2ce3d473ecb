package main

import (
	"bytes"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"parley/internal/testing/watchdog"
	"parley/sim"
	"parley/sim/plan"
)

// This file keeps an endless loop in a simulation from hanging the program.

// runs watches every simulation in this process. main starts it.
var runs watchdog.Watchdog

// watched returns o with the watchdog as its monitor.
func watched(o sim.Options) sim.Options {
	c := conditions{noCheckers: o.Without}
	o.Monitor = func(p sim.Plan) (func(uint64), func()) {
		return runs.Watch(fmt.Sprint("seed ", p.Seed), func() string {
			repro := c.again(&p)
			if !isGenerated(&p) {
				repro = c.repro(&p, watchdog.SavePlan(p.Encode()))
			}
			return repro + "\nbuild   " + build()
		})
	}
	return o
}

// isGenerated reports whether a plan is exactly the one that its seed generates.
func isGenerated(p *sim.Plan) bool {
	switch p.Profile {
	case plan.Lite, plan.Std, plan.Long, plan.UnderLoad:
		generated := sim.Generate(p.Seed, p.Profile)
		return bytes.Equal(generated.Encode(), p.Encode())
	}
	return false
}

// askPorcupine adds a failure's effect on clients to a case. The rerun goes past the failure, where a bug may loop
// forever, so the watchdog's report includes that failure.
func askPorcupine(c *sim.Case) {
	sim.Options{Monitor: func(p sim.Plan) (func(uint64), func()) {
		return runs.Watch(fmt.Sprintf("seed %d, rerun with only Porcupine,", p.Seed), func() string {
			return fmt.Sprintf("%s\nfirst   %v", c.Repro, c.Result.Failure)
		})
	}}.AskPorcupine(c)
}

// await returns the result of work, or ctx's error as soon as ctx is cancelled. A simulation can't be stopped, so work
// then continues until the program exits.
func await[T any](ctx context.Context, work func() (T, error)) (T, error) {
	var value T
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = work()
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		var zero T
		return zero, ctx.Err()
	}
}

// interruptible makes a command that has nothing to clean up or summarise return as soon as it is interrupted.
func interruptible(cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		_, err := await(cmd.Context(), func() (any, error) { return nil, run(cmd, args) })
		return err
	}
	return cmd
}
