package check

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// Package core decides which connections a server closes and which warnings it posts. Simulated servers have neither
// sockets nor health checks, so these rules of the "limits" checker test those policies directly, with random input.

// FuzzShellPolicies runs each policy on a short random sequence of events.
func (k *Checks) FuzzShellPolicies(upTo func(n int) int) {
	k.Looked(ofLimits)
	k.fuzzConnLimiter(upTo)
	k.fuzzMemoryLimit(upTo)
	k.fuzzPacing(upTo)
	k.fuzzWarningDebouncer(upTo)
}

// fuzzConnLimiter compares a limiter with a plain list of the open connections, oldest first.
func (k *Checks) fuzzConnLimiter(upTo func(n int) int) {
	type conn = *replica.LimitedConn[string] // the handle is the connection's origin address
	limiter := replica.ConnLimiter[string]{MaxTotal: 1 + upTo(6), MaxPerSource: 1 + upTo(3)}
	var all, open []conn
	for step := range 40 {
		var closed conn
		switch n := upTo(4); {
		case n == 0 && len(all) > 0:
			limiter.MarkAuthenticated(all[upTo(len(all))])
		case n == 1 && len(all) > 0:
			closed = all[upTo(len(all))]
			limiter.Remove(closed)
		default:
			c := &replica.LimitedConn[string]{Of: string(rune('a' + upTo(3)))}
			all = append(all, c)
			open = append(open, c)
			candidates := slices.DeleteFunc(slices.Clone(open), func(other conn) bool { return other.Of != c.Of })
			isOverPerSource := len(candidates) > limiter.MaxPerSource
			if !isOverPerSource {
				candidates = open
			}
			if isOverPerSource || len(open) > limiter.MaxTotal {
				closed = candidates[slices.IndexFunc(candidates, func(c conn) bool { return !c.IsAuthenticated() })]
			}
			if got, why := limiter.Add(c, c.Of); got != closed || (why == replica.WithinLimits) != (closed == nil) {
				k.fail(ofLimits, "the connection limiter evicted the wrong client\nat step %d it chose number %d, not %d",
					step, slices.Index(all, got), slices.Index(all, closed))
				return
			}
		}
		open = slices.DeleteFunc(open, func(c conn) bool { return c == closed })
	}
}

// fuzzMemoryLimit verifies that evictions free enough memory and no more, and that unauthenticated clients that use
// more than their share are evicted first.
func (k *Checks) fuzzMemoryLimit(upTo func(n int) int) {
	conns := make([]replica.ConnMemory[int], upTo(10))
	for i := range conns {
		conns[i] = replica.ConnMemory[int]{Handle: i, Origin: string(rune('a' + upTo(3))), IsAuthenticated: upTo(2) == 0,
			Bytes: upTo(100)}
	}
	keep := upTo(300)
	var total, strangers int
	count := func(c replica.ConnMemory[int], sign int) {
		total += sign * c.Bytes
		if !c.IsAuthenticated {
			strangers += sign * c.Bytes
		}
	}
	for _, c := range conns {
		count(c, 1)
	}
	for _, c := range replica.ConnsToEvict(slices.Clone(conns), keep) {
		if total <= keep || (c.IsAuthenticated && strangers > keep/4) {
			k.fail(ofLimits, "a connection was closed needlessly\nit is %+v of %+v, limit %d bytes", c, conns, keep)
		}
		count(c, -1)
	}
	if total > keep {
		k.fail(ofLimits, "connections keep too much memory\n%d bytes remain of %+v, limit %d bytes", total, conns, keep)
	}
}

// fuzzPacing verifies that pacing bounds both a client's rate and the delay of a new connection.
func (k *Checks) fuzzPacing(upTo func(n int) int) {
	bucket := replica.TokenBucket{Burst: 1 + upTo(5), Every: time.Second}
	calls := upTo(12)
	var now time.Duration
	for range calls {
		now += bucket.Take(now, 1)
	}
	if want := time.Duration(max(0, calls-bucket.Burst)) * bucket.Every; now != want {
		k.fail(ofLimits, "a token bucket has the wrong rate\n%d calls took %v, not %v", calls, now, want)
	}

	load := replica.LoadSample{Sessions: upTo(1000), Runnable: upTo(2) * upTo(100), Processors: 2}
	var waited time.Duration
	for delay := replica.AcceptDelay(load, 0); delay > 0; delay = replica.AcceptDelay(load, waited) {
		if waited += delay; waited > 10*time.Millisecond || load.Runnable <= load.Processors {
			k.fail(ofLimits, "a new connection is delayed too long\nit has waited %v under the load %+v", waited, load)
			return
		}
	}
	few := replica.ReconnectWindow(load.Sessions)
	if many := replica.ReconnectWindow(10 * load.Sessions); many < few || many > 10*time.Second {
		k.fail(ofLimits, "the reconnect window must grow with the feeds, up to 10 s\nit is %v for %d, and %v for ten times as many",
			few, load.Sessions, many)
	}
}

// fuzzWarningDebouncer alternates healthy and unhealthy periods. A period of trouble must be reported once if it is
// long, and not at all if it is short. No warning may outlast a healthy period.
func (k *Checks) fuzzWarningDebouncer(upTo func(n int) int) {
	const topic = "n1 disk"
	w := chat.WarningDebouncer{Threshold: 20 * time.Second}
	var sample chat.HealthSample
	pass := func(period time.Duration) (posted int) {
		for end := sample.Now + period; sample.Now < end; sample.Now += w.Interval() {
			for _, warn := range w.Observe(sample) {
				sample.OpenTopics = nil
				if warn.Text != "" {
					posted++
					sample.OpenTopics = []string{warn.Topic}
				}
			}
		}
		return posted
	}
	for range 3 {
		isLong := upTo(2) == 0
		period := w.Threshold - time.Second
		want := 0
		if isLong {
			period = w.Threshold + time.Second
			want = 1
		}
		sample.NoMajority = upTo(2) == 0
		sample.IsLeader = !sample.NoMajority
		if sample.IsLeader {
			sample.Problems = []chat.Warn{{Topic: topic, Text: "the disk is full"}}
		}
		posted := pass(period)
		isSilent := sample.IsLeader && isLong && upTo(2) == 0
		sample = chat.HealthSample{Now: sample.Now, OpenTopics: sample.OpenTopics, IsLeader: true}
		if isSilent {
			sample.UnresponsiveServers = []string{"n1"}
			posted += pass(w.Threshold / 5)
			if len(sample.OpenTopics) == 0 {
				k.fail(ofLimits, "a warning was resolved although its server did not respond")
			}
			sample.UnresponsiveServers = nil
		}
		posted += pass(w.Threshold / 5)
		if posted != want || len(sample.OpenTopics) > 0 {
			k.fail(ofLimits, "warnings were not debounced correctly\n%v of trouble caused %d warnings, not %d; still open: %q",
				period, posted, want, sample.OpenTopics)
		}
	}
}
