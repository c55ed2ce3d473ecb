package realnet

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// Commands wait for the group before them, and after a large one for its clients. Reads and few clients never linger.
func TestGroupCommit(t *testing.T) {
	commands := func(n int) []replica.Call { return slices.Repeat([]replica.Call{{Command: chat.Send{}}}, n) }
	queries := func(n int) []replica.Call { return slices.Repeat([]replica.Call{{Query: replica.Barrier{}}}, n) }
	const came, ms = 3 * time.Second, time.Millisecond
	for name, c := range map[string]struct {
		before      []int          // the groups that were proposed
		early, late []replica.Call // late ones come after their commit; nil: there is none yet
		after, want time.Duration
	}{
		"nothing is on its way":          {early: commands(1)},
		"earlier ones are":               {before: []int{1}, early: commands(2), after: ms, want: 4 * ms},
		"they take too long":             {before: []int{1}, early: commands(1), after: 5 * ms},
		"many may take longer":           {before: []int{50}, early: commands(1), after: 5 * ms, want: 5 * ms},
		"all were refused":               {before: []int{0}, early: commands(1)},
		"small groups on a slow network": {before: slices.Repeat([]int{2}, 100), early: commands(1), want: 5 * ms},
		"somebody reads":                 {before: []int{1}, early: append(queries(1), commands(1)...)},
		"there are too many":             {before: []int{1}, early: commands(gatheredMost)},
		"few were answered":              {before: []int{7}, late: commands(1)},
		"many were answered":             {before: []int{50}, early: commands(14), late: commands(49), after: ms, want: 4 * ms},
		"all of them are back":           {before: []int{50}, early: commands(14), late: commands(50)},
		"they do not come back":          {before: []int{50}, late: commands(1), after: 5 * ms},
		"the group is full":              {before: []int{500}, late: commands(fullGroup)},
		"the longest linger":             {before: []int{500}, late: commands(1), want: 12800 * time.Microsecond},
	} {
		t.Run(name, func(t *testing.T) {
			var g gathered
			for _, n := range c.before {
				g.add(0, queries(1)...) // it hurries only its own group
				g.take(came, 0)
				g.proposed(n)
			}
			g.add(came, c.early...)
			if c.late != nil {
				g.settle(came)
				g.add(came, c.late...)
				g.settle(came + c.after) // the loop says so in every round
			}
			if got := g.wait(came + c.after); got != c.want {
				t.Errorf("they wait %v, want %v", got, c.want)
			}
			if list := g.take(came+c.after, 7); len(list) != len(c.early)+len(c.late) || list[0].Date != 7 {
				t.Errorf("%d were taken, with date %d", len(list), list[0].Date)
			}
		})
	}
}

// Between distant servers a command does not wait for a group that has left long ago.
func TestCommandDoesNotWaitForADistantCommit(t *testing.T) {
	var g gathered
	g.take(time.Second, 0)
	g.proposed(1)
	now := time.Second + gatheredAge
	if g.add(now, replica.Call{Command: chat.Send{}}); g.wait(now) != 0 {
		t.Errorf("it waits %v", g.wait(now))
	}
}

// On a server with many sessions, a group of several commands is followed by a pause. A lone script and a small team have none to speak of.
func TestGroupsKeepADistanceInACrowd(t *testing.T) {
	for _, c := range []struct {
		commands, sessions int
		want               time.Duration
	}{{1, 5000, 0}, {2, 20, 300 * time.Microsecond}, {2, 1000, 15 * time.Millisecond}, {2, 5000, mostSpacing}} {
		var g gathered
		g.space(time.Second, c.commands, c.sessions)
		if g.add(time.Second, replica.Call{Command: chat.Send{}}); g.wait(time.Second) != c.want {
			t.Errorf("%+v: the next group waits %v", c, g.wait(time.Second))
		}
	}
}

// Clients that send at their own pace are not waited for ever longer.
func TestGroupsStaySmallAtASteadyRate(t *testing.T) {
	const every, commit = 125 * time.Microsecond, 2 * time.Millisecond
	var g gathered
	var committed time.Duration
	for now := every; now < time.Second; now += every {
		if g.add(now, replica.Call{Command: chat.Send{}}); now >= committed {
			g.settle(now)
		}
		if g.wait(now) == 0 {
			n := len(g.take(now, 0))
			if n > 2*int(commit/every) {
				t.Fatalf("a group of %d after %v", n, now)
			}
			g.proposed(n)
			committed = now + commit
		}
	}
}

// Whatever comes and commits, no call waits longer than the manual says, and all go on in their order.
func TestCallsWaitABoundedTime(t *testing.T) {
	const step, most = 100 * time.Microsecond, 18 * time.Millisecond
	rng := rand.New(rand.NewPCG(1, 2))
	var g gathered
	var came []time.Duration // by id
	next := uint64(0)
	for now := step; now < 20*time.Second; now += step {
		if rng.IntN(100) == 0 {
			for range rng.IntN(150) {
				g.add(now, replica.Call{ID: uint64(len(came))})
				came = append(came, now)
			}
		}
		if rng.IntN(150) == 0 {
			g.settle(now)
		}
		if len(g.list) == 0 || g.wait(now) > 0 {
			continue
		}
		group := g.take(now, 0)
		g.proposed(len(group))
		for _, c := range group {
			if c.ID != next || now-came[c.ID] > most {
				t.Fatalf("call %d after %v, want %d within %v", c.ID, now-came[c.ID], next, most)
			}
			next++
		}
	}
	if next == 0 {
		t.Error("no call went on")
	}
}

// A linger that a read cuts short does not count as one in vain.
func TestLingerGoesOnAfterARead(t *testing.T) {
	var g gathered
	g.proposed(50)
	g.settle(0)
	g.add(0, replica.Call{Query: replica.Barrier{}})
	g.take(0, 0)
	g.proposed(50)
	g.settle(0)
	if g.add(0, replica.Call{}); g.wait(0) == 0 {
		t.Error("the next group does not linger")
	}
}
