package status

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/realnet/serverdir"
)

// This file detects clock skew. Message order doesn't depend on clocks, but message dates and the expiry of server
// tokens do.
const (
	clockNoticeMs  = 1000   // skew from this machine at which status mentions it
	clockProblemMs = 10_000 // skew between servers at which it counts as a problem
)

// clockOffset is how far a server's clock is ahead of this machine's. The server read its clock at an unknown point in
// the round trip, so only bounds are known. They aren't Durations, because a wrong clock may be centuries off.
type clockOffset struct {
	known        bool // false if the server did not report its clock
	minMs, maxMs int64
}

func offsetOf(dateMs int64, sent time.Time, roundTrip time.Duration) clockOffset {
	most := dateMs - sent.UnixMilli()
	return clockOffset{dateMs != 0, most - roundTrip.Milliseconds() - 1, most + 1}
}

// aheadOf returns the part of the difference between two clocks that round-trip times can't explain. It is negative if
// this clock is behind the other.
func (c clockOffset) aheadOf(other clockOffset) (ms int64) {
	if !c.known || !other.known {
		return 0
	}
	return max(c.minMs-other.maxMs, 0) + min(c.maxMs-other.minMs, 0)
}

// ownClock is the clock of the machine that runs parleyd status.
var ownClock = clockOffset{known: true}

func abs(n int64) int64 { return max(n, -n) }

// clockProblems describes the servers whose clocks are skewed relative to the server that agrees with the most others.
// This machine's clock only breaks ties, because it may be an inaccurate laptop's.
func clockProblems(clocks map[uint64]clockOffset) (problems []string) {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(clocks)), func(id uint64) bool { return !clocks[id].known })
	if len(ids) == 0 {
		return nil
	}
	differing := func(from uint64) []uint64 {
		return slices.DeleteFunc(slices.Clone(ids), func(id uint64) bool {
			return abs(clocks[id].aheadOf(clocks[from])) < clockProblemMs
		})
	}
	best := slices.MinFunc(ids, func(a, b uint64) int {
		return cmp.Or(len(differing(a))-len(differing(b)),
			cmp.Compare(abs(clocks[a].aheadOf(ownClock)), abs(clocks[b].aheadOf(ownClock))))
	})
	for _, id := range differing(best) {
		problems = append(problems,
			fmt.Sprintf("the clock of %s is %s that of %s, so messages may get wrong timestamps. Synchronize the clocks, for example with NTP",
				serverdir.NodeName(raft.ID(id)), clockText(clocks[id].aheadOf(clocks[best])),
				serverdir.NodeName(raft.ID(best))))
	}
	return problems
}

func (v *View) noteClocks(clocks map[uint64]clockOffset) {
	for i := range v.Members {
		id, _ := serverdir.ParseNode(v.Members[i].ID)
		v.Members[i].ClockAheadMs = clocks[uint64(id)].aheadOf(ownClock)
	}
}

func (v *View) printClocks(w io.Writer) {
	var clocks sharedTexts
	for _, m := range v.Members {
		if !v.onScreen {
			m.printClock(w)
		} else if abs(m.ClockAheadMs) >= clockNoticeMs {
			clocks.add(m.ID, clockText(m.ClockAheadMs))
		}
	}
	clocks.print(w, "The clock of %s is %s this machine's.\n")
}

func (m *MemberView) printClock(w io.Writer) {
	if abs(m.ClockAheadMs) >= clockNoticeMs {
		fmt.Fprintf(w, "The clock of %s is %s this machine's.\n", m.ID, clockText(m.ClockAheadMs))
	}
}

// clockText formats an offset, such as "2m5s behind" or "365 days ahead of".
func clockText(aheadMs int64) string {
	const dayMs = 24 * 3600 * 1000
	ms := abs(aheadMs)
	direction := cli.Either(aheadMs > 0, "ahead of", "behind")
	if ms >= 2*dayMs {
		return fmt.Sprintf("%d days %s", (ms+dayMs/2)/dayMs, direction)
	}
	return fmt.Sprintf("%v %s", (time.Duration(ms) * time.Millisecond).Round(time.Second), direction)
}
