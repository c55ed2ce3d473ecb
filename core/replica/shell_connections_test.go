package replica

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Whoever came first and has not logged in makes room for the next; who has logged in stays.
func TestCrowdKeepsWhoHasLoggedIn(t *testing.T) {
	c := ConnLimiter[string]{MaxTotal: 3, MaxPerSource: 2}
	guests := map[string]*LimitedConn[string]{}
	come := func(name, origin, goes string, why ExceededLimit) {
		t.Helper()
		g := &LimitedConn[string]{Of: name}
		guests[name] = g
		gone, because := c.Add(g, origin)
		if gone == nil {
			gone = &LimitedConn[string]{}
		}
		if gone.Of != goes || because != why {
			t.Errorf("%s came, and %q went (%d), want %q (%d)", name, gone.Of, because, goes, why)
		}
	}
	come("ada", "home", "", WithinLimits)
	c.MarkAuthenticated(guests["ada"])
	come("visitor", "home", "", WithinLimits)
	come("bob", "home", "visitor", SourceLimitExceeded)
	come("cy", "office", "", WithinLimits)
	come("dan", "train", "bob", TotalLimitExceeded)
	c.MarkAuthenticated(guests["cy"])
	c.MarkAuthenticated(guests["dan"])
	come("eve", "bus", "eve", TotalLimitExceeded)
	c.Remove(guests["ada"])
	c.Remove(guests["ada"]) // it is counted once
	come("eve", "bus", "", WithinLimits)
}

// However they come, log in and leave, there are never more than the limits say, and nobody who has
// logged in has to go.
func TestCrowdStaysWithinItsLimits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := ConnLimiter[string]{MaxTotal: rapid.IntRange(1, 6).Draw(t, "most"),
			MaxPerSource: rapid.IntRange(1, 6).Draw(t, "of one")}
		var here []*LimitedConn[string]
		known := map[*LimitedConn[string]]bool{}
		out := func(g *LimitedConn[string]) {
			here = slices.DeleteFunc(here, func(h *LimitedConn[string]) bool { return h == g })
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			what := rapid.IntRange(0, 3).Draw(t, "what")
			if len(here) == 0 {
				what = 3
			}
			switch what {
			case 0:
				g := rapid.SampledFrom(here).Draw(t, "who")
				c.MarkAuthenticated(g)
				known[g] = true
			case 1:
				g := rapid.SampledFrom(here).Draw(t, "who")
				c.Remove(g)
				out(g)
			default:
				g := &LimitedConn[string]{Of: rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "from")}
				here = append(here, g)
				if goes, _ := c.Add(g, g.Of); goes != nil {
					if known[goes] {
						t.Fatal("somebody had to go who had logged in")
					}
					out(goes)
				}
			}
			from := map[string]int{}
			for _, g := range here {
				from[g.Of]++
			}
			if len(here) != c.total || len(here) > c.MaxTotal || max(from["a"], from["b"], from["c"]) > c.MaxPerSource {
				t.Fatalf("%d are here (%v), counted are %d, limits are %d and %d",
					len(here), from, c.total, c.MaxTotal, c.MaxPerSource)
			}
		}
	})
}

// After a burst the pace is kept, and what was not used comes back.
func TestPace(t *testing.T) {
	p := TokenBucket{Burst: 3, Every: time.Second}
	for _, c := range []struct {
		now   time.Duration
		calls int
		wait  time.Duration
	}{{0, 3, 0}, {0, 1, time.Second}, {time.Second, 2, 2 * time.Second}, {9 * time.Second, 3, 0}} {
		if wait := p.Take(c.now, c.calls); wait != c.wait {
			t.Errorf("at %v %d calls wait %v, want %v", c.now, c.calls, wait, c.wait)
		}
	}
}

// Many small connections of strangers go before a large one of somebody who has logged in at the same address.
func TestShedBeginsWithWhoHoldsMost(t *testing.T) {
	all := []ConnMemory[string]{{"ada", "office", true, 50}, {"bob", "home", false, 40}, {"idle", "office", false, 0},
		{"s1", "office", false, 20}, {"s2", "office", false, 30}, {"s3", "office", false, 10}}
	for keep, want := range map[int][]string{
		150: nil, 100: {"s2", "s1"}, 89: {"s2", "s1", "s3", "bob"}, 49: {"s2", "s1", "s3", "bob", "ada"},
	} {
		var got []string
		for _, h := range ConnsToEvict(slices.Clone(all), keep) {
			got = append(got, h.Handle)
		}
		if !slices.Equal(got, want) {
			t.Errorf("to keep %d bytes %v go, want %v", keep, got, want)
		}
	}
}
