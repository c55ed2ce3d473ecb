package world

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/sim/internal/cluster"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// A digest failure names the first row that differs, its columns on both sides, and the entry that wrote it.
func TestDigestFailureNamesRowAndEntry(t *testing.T) {
	t.Parallel()
	w := underWay(t, 7, func(p *plan.Plan) { p.Knobs.Effects = plan.Span(time.Millisecond) })
	s := follower(w)
	wrong := anyMessage(t, w.Dice, s)
	s.Disk.Put(wrong, nil)
	w.Run(w.Now() + time.Second)
	entry := wrong.Values[0].Int >> 16
	wantInFailure(t, w, "digest", "the first row that differs is "+describe.Key(wrong),
		fmt.Sprintf("n%d has {body %q} on its disk", s.ID, wrong.Values[6].Str),
		fmt.Sprintf("entry %d last wrote this row", entry))
	if !slices.ContainsFunc(w.Failure().Entries, func(line string) bool {
		return strings.HasPrefix(line, fmt.Sprint(entry, " of term "))
	}) {
		t.Errorf("entry %d is not among %q", entry, w.Failure().Entries)
	}
}

// If memory differs, the failure says that the disk is right.
func TestDigestFailureTellsMemoryFromDisk(t *testing.T) {
	t.Parallel()
	w := underWay(t, 7, nil)
	s := follower(w)
	s.Machine.Chat().Apply(chat.Stamp{Index: 1 << 40}, chat.DeviceID{1}, chat.Signup{Name: "ghost"},
		chat.Evidence{}, new(chat.Outcome))
	s.Machine.Chat().Flush(nil) // so that no save has it
	w.Recover()
	wantInFailure(t, w, "digest", `"ghost"`, "in memory", "gives no such row", "no disk has a wrong row")
}

// The rows of a healthy server are those that the log makes, so no failure is explained by a difference that is none.
func TestHealthyRowsAreThoseOfTheLog(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		w := underWay(t, seed, nil)
		for _, s := range w.View().Servers() {
			if text := w.Checks.DescribeWrongStoredRow(s); text != "" {
				t.Errorf("seed %d:%s", seed, text)
			}
		}
	}
}

// A world in which nobody leads says of each server why, and ends long before clients would be given up.
func TestStuckWorldSaysWhyAndEndsEarly(t *testing.T) {
	t.Parallel()
	w := underWay(t, 7, func(p *plan.Plan) { p.Network.Streams = true })
	w.Heal()
	w.Servers[2].Halted = "its machine is dead"
	w.Servers[2].Crash()
	w.Exiles.SetCut(1, 2, true)
	w.Exiles.SetCut(2, 1, true)
	began := w.Now()
	w.Recover()
	wantInFailure(t, w, "liveness", "clients are stuck although all faults have ended: there is no leader",
		"n1 can vote, but cannot win: only [n1] could vote for it",
		"n3 can neither vote nor lead: it has halted permanently (its machine is dead)")
	if took := w.Now() - began; took > idleLimit+10*time.Second {
		t.Errorf("it went on for %v", took)
	}
}

// Leases make entries for ever. They do not put off a deadline that is missed for another reason.
func TestMissedDeadlineIsNotPutOffByLeases(t *testing.T) {
	t.Parallel()
	w := underWay(t, 7, func(p *plan.Plan) { p.Knobs.Lease = plan.Span(3 * time.Second) })
	w.Heal()
	w.beginLivenessChecks()
	w.await(result.LeaderDeadline, func() string { return "it never comes" })
	wantInFailure(t, w, "liveness", "it never comes", "leads term")
	if took := w.Now() - w.living.began; took > 3*w.living.limits.leader {
		t.Errorf("it went on for %v, with a limit of %v", took, w.living.limits.leader)
	}
}

func wantInFailure(t *testing.T, w *World, checker string, parts ...string) {
	t.Helper()
	if !w.Failed() || w.Failure().Checker != checker {
		t.Fatalf("%v, want a failure of %q", w.Failure(), checker)
	}
	for _, part := range parts {
		if !strings.Contains(w.Failure().Text, part) {
			t.Errorf("nothing says %q:\n%s", part, w.Failure().Text)
		}
	}
}

// A failure lists the state of every server that it names, even one that is down and no longer a member.
func TestFailureListsEveryNamedServer(t *testing.T) {
	t.Parallel()
	w := underWay(t, 7, nil)
	s := follower(w)
	s.Halted = cluster.NotJoined
	s.Crash()
	w.Fail("raft", "the votes of [n%d] are wrong", s.ID)
	if !slices.Contains(w.Failure().State, s.SummaryLine()) {
		t.Errorf("n%d is not among %q", s.ID, w.Failure().State)
	}
}
