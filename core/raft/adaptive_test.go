package raft

import (
	"testing"
	"time"
)

const allAdaptive = 1<<16 - 1

// production starts three healthy servers with production's settings, and returns when n1 leads.
func production(seed uint64, adaptive uint16) *world {
	w := newWorld(seed, 3)
	w.calm = true
	w.production = true
	w.adaptive = adaptive
	for _, n := range w.nodes {
		w.start(n)
	}
	w.run(time.Second)
	return w
}

// work proposes one entry per second, and returns the number of committed entries and of elections.
func (w *world) work(d time.Duration) (Index, Term) {
	committed := w.committed()
	term := w.savedTerm()
	for range d / time.Second {
		if l := w.leader(); l != nil {
			w.propose(l, 1)
		}
		w.run(w.now + time.Second)
	}
	return w.committed() - committed, w.savedTerm() - term
}

// savedTerm is the highest term on any disk.
func (w *world) savedTerm() (last Term) {
	for _, n := range w.nodes {
		last = max(last, n.store.hard.Term)
	}
	return last
}

// A slow majority elects a leader and keeps it. A minute after the slow period, failover is fast again.
func TestSlowMajorityKeepsCommitting(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name       string
		syncs      [3]time.Duration
		roundTrip  time.Duration
		leaderDies bool
		older      ID // runs without Config.Adaptive
		terms      Term
	}{
		{name: "slow voter", syncs: [3]time.Duration{2: 5000 * ms}, leaderDies: true, terms: 2},
		{name: "slow candidate", syncs: [3]time.Duration{1: 5000 * ms}, leaderDies: true, terms: 2},
		{name: "slow leader", syncs: [3]time.Duration{0: 5000 * ms}, terms: 1},
		{name: "shared storage", syncs: [3]time.Duration{5000 * ms, 5000 * ms, 5000 * ms}},
		{name: "distant", roundTrip: 1000 * ms, leaderDies: true, terms: 4},
		{name: "slow and distant", syncs: [3]time.Duration{0, 2000 * ms, 3000 * ms}, roundTrip: 700 * ms, leaderDies: true, terms: 4},
		{name: "older candidate, slow voter", syncs: [3]time.Duration{2: 500 * ms}, leaderDies: true, older: 2, terms: 8},
		{name: "older slow voter", syncs: [3]time.Duration{2: 500 * ms}, leaderDies: true, older: 3, terms: 8},
		{name: "older leader, shared storage", syncs: [3]time.Duration{2000 * ms, 2000 * ms, 2000 * ms}, older: 1, terms: 8},
		{name: "older leader, distant", roundTrip: 700 * ms, older: 1, terms: 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range uint64(3) {
				w := production(seed, allAdaptive&^(1<<c.older))
				w.distance = c.roundTrip / 2
				for i, n := range w.nodes {
					n.sync = c.syncs[i]
				}
				if c.leaderDies {
					w.crash(w.nodes[0])
				}
				if _, terms := w.work(30 * time.Second); terms > c.terms {
					t.Errorf("seed %d: %d elections to adapt, want at most %d", seed, terms, c.terms)
				}
				if entries, terms := w.work(time.Minute); entries < 50 || terms > 0 {
					t.Fatalf("seed %d: %d of 60 entries are committed, with %d elections; %v", seed, entries, terms, w.fail)
				}
				w.distance = 0
				for _, n := range w.nodes {
					n.sync = 0
					w.start(n)
				}
				w.work(time.Minute)
				if took := w.replaced(); took > 400*ms || w.fail != nil {
					t.Errorf("seed %d: failover takes %v after the slow period; %v", seed, took, w.fail)
				}
			}
		})
	}
}

// Adaptive timeouts do not delay failover on healthy hardware.
func TestAdaptiveFailoverIsAsFast(t *testing.T) {
	var fixed, adaptive time.Duration
	for seed := range uint64(50) {
		fixed += production(seed, 0).replaced()
		adaptive += production(seed, allAdaptive).replaced()
	}
	t.Logf("mean failover: %v with fixed timeouts, %v with adaptive ones", fixed/50, adaptive/50)
	if adaptive > fixed*105/100 {
		t.Error("want at most 5 % more")
	}
}

// Distant servers whose disks are all full do not pass the leadership around.
func TestFullServersKeepTheirLeader(t *testing.T) {
	w := production(1, allAdaptive)
	w.distance = 60 * time.Millisecond
	for _, n := range w.nodes {
		w.step(n, Room{Full: true})
	}
	if _, terms := w.work(10 * time.Second); terms > 1 || w.leader() == nil || w.fail != nil {
		t.Errorf("%d elections: %s %v", terms, w.roles(), w.fail)
	}
}
