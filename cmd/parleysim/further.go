package main

import (
	"context"
	"time"
)

// Some bugs few worlds show. Whoever looks for those no longer than for others knows little of them; whoever
// looks for all as long as for those wants a week.

// few are so many seeds that are enough to judge by: what some fault or checker does for a mutant, say.
const few = 4

// look has seeds look for a mutant, and more of them if few find it.
func (c *mutantsCommand) look(ctx context.Context, binary string, t *trial, flags []string) (err error) {
	t.stopped = c.first
	if c.recheck && (t.m.fallback != "" || t.policy) { // a test finds it, and other seeds rarely do
		t.bag = &bag{}
		return nil
	}
	if t.bag, err = c.hunt.seeds(ctx, binary, upTo(c.from, c.from+c.number), c.first, flags...); err != nil {
		return err
	}
	enough := func() bool { return len(t.bag.kills) >= few || c.first && len(t.bag.kills) > 0 || t.policy }
	for next := c.from + t.bag.tried; !enough() && next < c.most; next = c.from + t.bag.tried {
		more, err := c.hunt.seeds(ctx, binary, upTo(next, min(next+c.number, c.most)), c.first, flags...)
		if err != nil {
			return err
		}
		t.bag.join(more)
	}
	return nil
}

// upTo are the seeds from one up to, but not with, another.
func upTo(from, to int) []uint64 {
	var seeds []uint64
	for seed := from; seed < to; seed++ {
		seeds = append(seeds, uint64(seed))
	}
	return seeds
}

// join adds what came of the seeds behind those of b.
func (b *bag) join(more *bag) {
	for _, list := range []struct{ to, from *[]kill }{{&b.kills, &more.kills}, {&b.nothing, &more.nothing}} {
		for _, k := range *list.from {
			k.nth, k.spent = k.nth+b.tried, k.spent+b.events
			*list.to = append(*list.to, k)
		}
	}
	b.tried, b.events, b.cpu = b.tried+more.tried, b.events+more.events, b.cpu+more.cpu
}

// cpu is how long it took until the first kill, or in vain.
func (t *trial) cpu() time.Duration {
	if len(t.bag.kills) > 0 {
		return t.bag.cpuTo(t.bag.kills[0].spent)
	}
	return t.bag.cpu
}
