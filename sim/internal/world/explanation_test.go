package world

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// A digest failure names the first row that differs, its columns on both sides, and the entry that wrote it.
func TestDigestFailureNamesRowAndEntry(t *testing.T) {
	t.Parallel()
	w := underWay(t, 7, func(p *plan.Plan) { p.Knobs.Effects = plan.Span(time.Millisecond) })
	s := follower(w)
	wrong := anyMessage(t, s)
	s.Disk.Put(wrong, nil)
	w.run(w.now + time.Second)
	entry := wrong.Values[0].Int >> 16
	wantInFailure(t, w, "digest", "the first row that differs is "+describe.Key(wrong),
		fmt.Sprintf("n%d has {body %q} on its disk", s.ID, wrong.Values[6].Str),
		fmt.Sprintf("entry %d last wrote this row", entry))
	if !slices.ContainsFunc(w.failure.Entries, func(line string) bool {
		return strings.HasPrefix(line, fmt.Sprint(entry, " of term "))
	}) {
		t.Errorf("entry %d is not among %q", entry, w.failure.Entries)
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
	w.recover()
	wantInFailure(t, w, "digest", `"ghost"`, "in memory", "gives no such row", "no disk has a wrong row")
}

// The rows of a healthy server are those that the log makes, so no failure is explained by a difference that is none.
func TestHealthyRowsAreThoseOfTheLog(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		w := underWay(t, seed, nil)
		for _, s := range w.views {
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
	w.heal()
	w.Servers[2].Halted = "its machine is dead"
	w.Servers[2].crash()
	w.exiles.cut[1][2] = true
	w.exiles.cut[2][1] = true
	began := w.now
	w.recover()
	wantInFailure(t, w, "liveness", "clients are stuck although all faults have ended: there is no leader",
		"n1 can vote, but cannot win: only [n1] could vote for it",
		"n3 can neither vote nor lead: it has halted permanently (its machine is dead)")
	if took := w.now - began; took > idleLimit+10*time.Second {
		t.Errorf("it went on for %v", took)
	}
}

// Leases make entries for ever. They do not put off a deadline that is missed for another reason.
func TestMissedDeadlineIsNotPutOffByLeases(t *testing.T) {
	t.Parallel()
	w := underWay(t, 7, func(p *plan.Plan) { p.Knobs.Lease = plan.Span(3 * time.Second) })
	w.heal()
	w.living = &living{began: w.now, limits: w.limits()}
	w.await(result.LeaderDeadline, func() string { return "it never comes" })
	wantInFailure(t, w, "liveness", "it never comes", "leads term")
	if took := w.now - w.living.began; took > 3*w.living.limits.leader {
		t.Errorf("it went on for %v, with a limit of %v", took, w.living.limits.leader)
	}
}

func wantInFailure(t *testing.T, w *World, checker string, parts ...string) {
	t.Helper()
	if w.failure == nil || w.failure.Checker != checker {
		t.Fatalf("%v, want a failure of %q", w.failure, checker)
	}
	for _, part := range parts {
		if !strings.Contains(w.failure.Text, part) {
			t.Errorf("nothing says %q:\n%s", part, w.failure.Text)
		}
	}
}

// A failure lists the state of every server that it names, even one that is down and no longer a member.
func TestFailureListsEveryNamedServer(t *testing.T) {
	t.Parallel()
	w := underWay(t, 7, nil)
	s := follower(w)
	s.Halted = notJoined
	s.crash()
	w.fail("raft", "the votes of [n%d] are wrong", s.ID)
	if !slices.Contains(w.failure.State, s.line()) {
		t.Errorf("n%d is not among %q", s.ID, w.failure.State)
	}
}
