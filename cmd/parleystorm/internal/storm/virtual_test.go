//go:build linux && (slow || nightly)

package storm

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/testing/tier"
)

// A seed always gives the same plan, with a few kinds. Over many seeds every kind is drawn but those that are off, and
// faults last from milliseconds to hours.
func TestPlan(t *testing.T) {
	tier.Slow(t)
	kinds, _ := ChooseKinds("")
	describe := func(p Plan) (text string) {
		for _, r := range p.rounds {
			text += fmt.Sprintln(r.kind.name, r.round, r.crashAfterEnd)
		}
		return text
	}
	drawn := map[string]bool{degradedFault: len(DrawPlans(1, kinds, "")) == 2,
		backupDamage: len(DrawPlans(6, kinds, "")) == 3}
	overlaps := map[string]bool{}
	var lengths []time.Duration
	for seed := range uint64(500) {
		p := drawPlan(seed, kinds)
		if describe(p) != describe(drawPlan(seed, kinds)) || describe(p) == describe(drawPlan(seed+1, kinds)) {
			t.Fatalf("seed %d does not choose the plan", seed)
		}
		founders := 3
		if p.isSingleServer {
			founders = 1
			drawn[singleServer] = true
		}
		if p.backups != nil && p.backups.continuous {
			drawn[continuousBackup] = true
		}
		servers := founders
		for _, r := range p.rounds {
			servers += map[string]int{addFault: 2, removeFault: -2}[r.kind.name]
			tooLong := r.kind.maxDuration != 0 && r.minDuration > r.kind.maxDuration
			lacksPeer := p.isSingleServer && (r.secondFault || slices.Contains(needsPeers, r.kind.name))
			if tooLong || lacksPeer || servers < founders || servers > founders+2 {
				t.Errorf("seed %d has the plan\n%s", seed, describe(p))
			}
			drawn[r.kind.name] = true
			if r.overlappingFault != nil {
				overlaps[r.overlappingFault.name] = true
			}
			lengths = append(lengths, r.minDuration)
		}
	}
	for _, k := range allKinds() {
		if drawn[k.name] != (k.disabledForBug == "") {
			t.Errorf("%s is drawn: %t; it is off because of %q", k.name, drawn[k.name], k.disabledForBug)
		}
	}
	if len(overlaps) != len(overlapping) {
		t.Errorf("second faults are %v, want %v", overlaps, overlapping)
	}
	for _, seed := range FixedSeeds {
		if length := drawPlan(seed, kinds).totalDuration(); length > 5*time.Minute {
			t.Errorf("the faults of seed %d last %v, which is too long for each run of CI: choose another in FixedSeeds",
				seed, length)
		}
	}
	if slices.Min(lengths) > 10*time.Millisecond || slices.Max(lengths) < time.Hour {
		t.Errorf("faults last from %v to %v", slices.Min(lengths), slices.Max(lengths))
	}
}

// Degraded runs reach each limit of the envelope without exceeding it, and combine every onset with every incident.
func TestConditionsCoverTheEnvelope(t *testing.T) {
	tier.Slow(t)
	var sync, trip time.Duration
	var loss float64
	bandwidth := math.MaxInt
	pairs := map[string]bool{}
	for seed := range uint64(300) {
		k := drawConditions(seed)
		sync = max(sync, slices.Min(k.syncTimes))
		trip = max(trip, 2*(k.link.Delay+k.link.Jitter))
		loss = max(loss, k.link.Loss)
		bandwidth = min(bandwidth, cmp.Or(k.link.Bottleneck, bandwidth))
		pairs[fmt.Sprint(k.onset, k.incident)] = true
	}
	if got, want := fmt.Sprint(sync, trip, loss, bandwidth, len(pairs)), "5s 1s 0.1 125000 21"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// -faults chooses kinds, or adds them to the usual ones. A bad list names its fault.
func TestChooseKinds(t *testing.T) {
	tier.Slow(t)
	usual, _ := ChooseKinds("")
	for list, want := range map[string]string{
		"kill,power": "2 <nil>", "+kill": fmt.Sprint(len(usual), " <nil>"),
		"-degraded": fmt.Sprint(len(usual)-1, " <nil>"),
		"rain":      `0 -faults has "rain"`, "add": "0 -faults needs both",
	} {
		kinds, err := ChooseKinds(list)
		if got := fmt.Sprint(len(kinds), " ", err); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", list, got, want)
		}
	}
}

// A late answer fails the storm, unless the promise has ended meanwhile, was given only later, or leaves
// that person out.
func TestPromise(t *testing.T) {
	tier.Slow(t)
	const within = 10 * time.Second
	for name, c := range map[string]struct {
		before, meanwhile time.Duration
		away              string
		takes             time.Duration
		fails             bool
	}{
		"in time":     {within, within, "", within - 1, false},
		"late":        {within, within, "", within + 1, true},
		"another":     {within, within, "bob", within + 1, true},
		"away":        {within, within, "ann", time.Hour, false},
		"ended":       {within, 0, "", time.Hour, false},
		"given later": {0, within, "", time.Hour, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, fail := context.WithCancelCause(t.Context())
			team := newTeam(ctx, nil, fail)
			team.availability.setBound(c.before, c.away)
			answered := team.expectResponse("ann", "a request")
			team.availability.setBound(c.meanwhile, c.away)
			time.Sleep(c.takes)
			answered()
			time.Sleep(time.Hour)
			if err := context.Cause(ctx); (err != nil) != c.fails {
				t.Errorf("%s: the check says %v", name, err)
			}
		})
	}
}

// A server may hold less than before, and some more connections to its peers. Anything else is a leak.
func TestHoldingsBeyond(t *testing.T) {
	tier.Slow(t)
	const grpc = "goroutines in google.golang.org/grpc.read"
	before := resourceCounts{"sessions": 1, grpc: 4}
	for want, now := range map[string]resourceCounts{
		"[]":                                    {"sessions": 0, grpc: 8},
		"[n1 has 2 sessions, and had 1]":        {"sessions": 2},
		"[n1 has 1 goroutines in f, and had 0]": {"goroutines in f": 1},
		"[n1 has 9 " + grpc + ", and had 4]":    {grpc: 9},
	} {
		if got := fmt.Sprint(now.describeExcess(before, "n1")); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// Many seeds together must have had every kind of fault.
func TestTallyLacksAFault(t *testing.T) {
	tier.Slow(t)
	kinds, _ := ChooseKinds("kill,power")
	all := NewTally()
	all.effectiveFaults["kill"] = 1
	if err := all.Lacks(kinds); err == nil || !strings.Contains(err.Error(), "the fault power had no effect") {
		t.Errorf("lacks %v", err)
	}
}

// Any 30 consecutive seeds perform every procedure, and include a single server and continuous backup.
func TestProceduresTakeTurns(t *testing.T) {
	tier.Slow(t)
	kinds, _ := ChooseKinds("")
	for first := range uint64(100) {
		seen := map[string]bool{}
		for seed := first; seed < first+30; seed++ {
			for _, k := range chooseProcedures(seed, kinds) {
				seen[k.name] = true
			}
			seen[singleServer] = seen[singleServer] || isSingleServerSeed(seed, kinds)
			seen[continuousBackup] = seen[continuousBackup] || isContinuous(seed, kinds)
		}
		if len(seen) != len(allProcedures())+2 || !seen[singleServer] || !seen[continuousBackup] {
			t.Errorf("the 30 seeds from %d have only %v", first, seen)
		}
	}
}
