package main

import (
	"context"
	"slices"

	"parley/sim"
)

// Ablation asks of a kind of fault, or of a checker, which mutants hang on it: some of the seeds that find
// them run again without it, and none does any more. Other seeds might yet, so this is a sample, and the
// table says how large. One on which nothing hangs may not earn its cost, or a mutant is still to be written.

// ablated finds out without what nothing finds a mutant any more.
func (c *mutantsCommand) ablated(ctx context.Context, binary string, t *trial) error {
	var twinned []string
	if t.m.policy != "" {
		twinned = []string{"--twin"}
	}
	for _, kind := range faultWords() {
		if struckWithout(t.kills(), kind) {
			continue
		}
		if err := c.without(ctx, binary, t, kind, append(twinned, "--no-fault="+kind)); err != nil {
			return err
		}
	}
	spoke := checkers(t.kills())
	if len(spoke) == 1 && spoke[0] != twin {
		if err := c.without(ctx, binary, t, spoke[0], append(twinned, "--no-checker="+spoke[0])); err != nil {
			return err
		}
	}
	if slices.Contains(spoke, freshness) {
		return c.without(ctx, binary, t, knowsLog, append(twinned, "--no-checker=history,"+freshness))
	}
	return nil
}

// A stale read may be seen in the log, or by what clients saw alone, which takes another who saw more before.
const (
	freshness = "freshness"
	knowsLog  = "any that knows the log"
)

// faultWords are what --no-fault takes.
func faultWords() []string {
	words := []string{"loss", "dup", "slow", "late"}
	for _, k := range sim.FaultKinds() {
		words = append(words, string(k))
	}
	return words
}

// struckWithout tells whether a kill came about though no fault of the kind struck: without it, the
// same run would have gone the same way.
func struckWithout(kills []kill, kind string) bool {
	return slices.ContainsFunc(kills, func(k kill) bool {
		if n, counted := k.Packets[kind]; counted {
			return n == 0
		}
		return kind != "slow" && k.Faults[sim.FaultKind(kind)] == 0
	})
}

func (c *mutantsCommand) without(ctx context.Context, binary string, t *trial, what string, flags []string) error {
	var asked []uint64
	for _, k := range t.kills()[:min(few, len(t.kills()))] {
		asked = append(asked, k.Seed)
	}
	b, err := c.hunt.seeds(ctx, binary, asked, true, flags...)
	if err != nil || len(b.kills) > 0 {
		return err
	}
	t.only = append(t.only, what)
	return nil
}
