// Package heap sets how often Go's garbage collector runs in a server.
package heap

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// heapPad is what Pace adds to a small heap.
const heapPad = 16 << 20

// Pace says how far the heap may grow before it is collected.
//
// A small one is collected less often: the collector waits until the heap has doubled, and with the 10 MB that
// live in a young server it would begin anew several times a second. It counts the pad as live, which takes no
// memory, as nobody writes to it. Once as much lives without it, it goes.
//
// A server that is not busy needs no heap twice as large as what lives in it: see thrift. Nor does a large heap
// double: see mostPercent. But one with a crowd of sessions grows by more: see crowdPercent. Whoever sets GOGC decides that alone.
func Pace(ctx context.Context, sessions func() int64) {
	debug.FreeOSMemory() // what it took to read everything at the start may have been several times what is left of it
	pad := make([]byte, heapPad)
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/cycles/automatic:gc-cycles"}}
	_, fixed := os.LookupEnv("GOGC")
	thrift := thrift{percent: 100}
	if !fixed {
		defer debug.SetGCPercent(thrift.percent)
	}
	again := time.NewTicker(time.Second)
	defer again.Stop()
	for set := thrift.percent; ; {
		select {
		case <-again.C:
		case <-ctx.Done():
			runtime.KeepAlive(pad)
			return
		}
		metrics.Read(heap)
		if heap[0].Value.Uint64() >= 2*heapPad {
			pad = nil
		}
		live, open := int64(heap[0].Value.Uint64()), sessions()
		if percent := max(min(thrift.second(heap[1].Value.Uint64()), mostPercent(live, open)), crowdPercent(live, open)); percent != set && !fixed {
			set = percent
			debug.SetGCPercent(percent)
		}
	}
}

// With the program itself and SQLite, a server whose heap keeps to this budget takes 150 MB.
const (
	heapBudget    = 84 << 20
	sessionBudget = 64 << 10 // more for each session

	mostGrowth = 256 << 20 // or a quarter of what lives, if that is more
)

// mostPercent lets a heap in which so many bytes live grow up to its budget, or by an eighth. That costs processor time, so
// a heap that is over its budget anyway may grow by as much as it is over.
func mostPercent(live, sessions int64) int {
	budget := heapBudget + sessions*sessionBudget
	growth := min(max(budget-live, live-budget, live/8), max(mostGrowth, live/4))
	return int(min(100*growth/max(live, 1), 100))
}

// A collection visits every session, and deliveries are late while it runs. So each session beyond the first thousand lets the heap
// grow by crowdGrowth. A server with 2,500 of them then stays below 500 MB.
const (
	crowd           = 1000
	crowdGrowth     = 320 << 10
	mostCrowdGrowth = 160 << 20
)

func crowdPercent(live, sessions int64) int {
	return int(100 * min(max(sessions-crowd, 0)*crowdGrowth, mostCrowdGrowth) / max(live, heapPad))
}

// thrift sets by how many percent of what lives the heap may grow: 100 while collecting is frequent, and down to
// 25 when it is not. There it costs next to nothing to do it four times as often.
type thrift struct {
	percent int
	cycles  uint64 // of the collector, so far
	quiet   int    // seconds since the last one, or since percent fell
}

const (
	often  = 3  // seconds between collections, or fewer: the heap may grow by more
	seldom = 20 // … or more: by less
)

// second takes note of another second, and of how many cycles there were until now.
func (t *thrift) second(cycles uint64) (percent int) {
	t.quiet++
	switch {
	case cycles > t.cycles:
		if t.quiet <= often || cycles > t.cycles+1 {
			t.percent = min(2*t.percent, 100)
		}
		t.cycles, t.quiet = cycles, 0
	case t.quiet >= seldom:
		t.percent, t.quiet = max(t.percent/2, 25), 0
	}
	return t.percent
}
