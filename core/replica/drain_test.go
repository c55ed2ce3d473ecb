package replica_test

import (
	"testing"
	"time"

	"parley/core/replica"
)

// A draining leader hands over first. It moves its readers evenly and in time, serves the rest, and takes no new ones.
func TestDrainMovesReadersOneByOne(t *testing.T) {
	const feeds = 100
	for every, takes := range map[time.Duration]time.Duration{
		0: 800 * time.Millisecond, time.Second: replica.DrainWithin,
	} {
		c, p := withReaders(t, func(cfg *replica.Config) { cfg.DrainEvery = every })
		c.attach(0, p, feeds-1)
		c.step(0, replica.Drain{})
		c.pass(takes/2 - time.Millisecond)
		c.attach(0, p, 1)
		p.leader = int(c.machines[0].Role().Leader) - 1
		c.send(p)
		if p.leader == 0 || c.feeds(0) != feeds/2 || len(c.pushes[0]) < feeds/2 || c.out[0].Idle {
			t.Errorf("halfway n%d leads, and %d of %d feeds get %d pushes",
				p.leader+1, c.feeds(0), feeds, len(c.pushes[0]))
		}
		c.pass(takes / 2)
		if c.feeds(0) != 0 || !c.out[0].Idle {
			t.Errorf("after %v, %d of %d feeds are left; idle: %t", takes, c.feeds(0), feeds, c.out[0].Idle)
		}
	}
}

// A server stops at once if it has few readers, or if the others cannot serve them.
func TestDrainWaitsOnlyIfThatHelps(t *testing.T) {
	for feeds, spare := range map[int]bool{32: true, 100: false} {
		c, p := withReaders(t)
		c.attach(1, p, feeds-1)
		if !spare {
			c.isolate(3)
			c.pass(time.Second)
		}
		c.step(1, replica.Drain{})
		if c.feeds(1) != 0 || !c.out[1].Idle {
			t.Errorf("%d of %d feeds are left; idle: %t", c.feeds(1), feeds, c.out[1].Idle)
		}
	}
}

// A connection waits only at a crowded and busy server, or in a flood of handshakes.
// Even two such servers accept connections as fast as hidden pages return.
func TestAdmissionKeepsUpWithReturns(t *testing.T) {
	const returning = 2000
	for p, waits := range map[replica.LoadSample]bool{
		{Sessions: 10, Processors: 2, Runnable: 32}:    false,
		{Sessions: 10, Processors: 2, Runnable: 500}:   true,
		{Sessions: 2000, Processors: 2, Runnable: 8}:   false,
		{Sessions: 2000, Processors: 2, Runnable: 500}: true,
		{Sessions: 2000, Processors: 2, Queued: 256}:   true,
	} {
		var waited time.Duration
		for replica.AcceptDelay(p, waited) > 0 && waited < time.Second {
			waited += replica.AcceptDelay(p, waited)
		}
		if waited > 0 != waits || waited*returning/2 > replica.ReconnectWindow(returning) {
			t.Errorf("%+v: a connection waits %v", p, waited)
		}
	}
}
