package world

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/result"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// secondPhase runs a calm plan of five replicas into its second phase, with these exiles, and lets plant
// do harm when the core has its leader.
func secondPhase(exiles []plan.Exile, plant func(w *World)) *World {
	p := calm(3)
	p.Voters = 5
	p.Liveness = plan.Liveness{For: plan.Span(time.Second), Exiles: exiles}
	w := start(p)
	w.Run(1500 * time.Millisecond)
	if plant != nil {
		var due func()
		due = func() {
			if w.living != nil && w.living.leader != 0 {
				plant(w)
				return
			}
			w.After(10*time.Millisecond, "due", 0, due)
		}
		w.After(0, "due", 0, due)
	}
	w.duty()
	return w
}

// With any of the things that can be wrong for good the core pays what it owes, and then all heals.
func TestTheCoreLivesWithAnyExile(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, how := range []plan.Wrong{plan.Down, plan.Asleep, plan.CutOff, plan.Mute, plan.HardOfHearing, plan.Bridged, plan.Whispers, plan.FarOff, plan.WornDisk} {
		for _, on := range []plan.Target{plan.TheLeader, "n5"} {
			w := secondPhase([]plan.Exile{{On: on, How: how}}, nil)
			if w.Failed() {
				t.Errorf("%s %s: %v", on, how, w.Failure())
				continue
			}
			if len(w.Exiled()) != 1 || w.Exiled()[0].On == plan.TheLeader {
				t.Errorf("%s %s: exiled %v", on, how, w.Exiled())
			}
			if w.Recover(); w.Failed() {
				t.Errorf("%s %s, all healed: %v", on, how, w.Failure())
			}
		}
	}
}

// A high-latency leader postpones the deadline only with new entries of earlier terms, and only during one term.
func TestOnlyInheritedEntriesAreProgress(t *testing.T) {
	w := start(calm(3))
	w.living = &living{}
	w.Exiles.SetFailure(2, plan.FarOff)
	s := w.Server(1)
	for _, step := range []struct {
		what            string
		from            raft.ID
		term, entryTerm raft.Term
		index           raft.Index
		isProgress      bool
	}{
		{"an inherited entry", 2, 5, 4, 10, true},
		{"the same entry again", 2, 5, 4, 10, false},
		{"the next entry", 2, 5, 4, 11, true},
		{"an entry from a nearby leader", 3, 5, 4, 12, false},
		{"an entry of the leader's own term", 2, 5, 5, 13, false},
		{"an inherited entry after another election", 2, 6, 5, 14, false},
	} {
		entry := raft.Entry{Index: step.index, Term: step.entryTerm, Chain: raft.Chain{byte(step.index)}}
		s.Status.Raft.Last = raft.Mark{Index: entry.Index, Term: entry.Term, Chain: entry.Chain}
		message := raft.Message{From: step.from, Term: step.term, Entries: []raft.Entry{entry}}
		before := w.living.pieces
		w.noteInherited(s, replica.Peer{Message: &replica.PeerMessage{Raft: &message}})
		if got := w.living.pieces > before; got != step.isProgress {
			t.Errorf("%s counts as progress: %t", step.what, got)
		}
	}
}

// What is wrong with an exile is what it says.
func TestExilesAreWhatTheyAreCalled(t *testing.T) {
	tier.Slow(t)
	reach := func(w *World, id raft.ID) (hears, heard int) {
		for _, s := range w.Core() {
			if w.Open(s.ID, id) {
				hears++
			}
			if w.Open(id, s.ID) {
				heard++
			}
		}
		return hears, heard
	}
	for how, want := range map[plan.Wrong][2]int{plan.Down: {4, 4}, plan.Asleep: {4, 4}, plan.CutOff: {0, 0}, plan.Mute: {4, 0}, plan.HardOfHearing: {0, 4},
		plan.Bridged: {1, 1}, plan.Whispers: {4, 1}, plan.FarOff: {4, 4}, plan.WornDisk: {4, 4}} {
		p := calm(3)
		p.Voters = 5
		w := start(p)
		w.Run(time.Second)
		w.Banish([]plan.Exile{{On: "n2", How: how, Arg: 1}})
		s := w.Server(2)
		if hears, heard := reach(w, 2); hears != want[0] || heard != want[1] {
			t.Errorf("%s: n2 hears %d of the core and is heard by %d, want %v", how, hears, heard, want)
		}
		if down, asleep := !s.Up, s.Paused; down != (how == plan.Down) || asleep != (how == plan.Asleep) {
			t.Errorf("%s: n2 is down: %t, asleep: %t", how, down, asleep)
		}
		if far := w.Exiles.Lag(2, 1) > timing.ElectionBase; far != (how == plan.FarOff) {
			t.Errorf("%s: far off: %t", how, far)
		}
		saves, took := s.Saves(), time.Duration(0)
		w.RunUntil(3*time.Second, func() bool {
			if s.Saves() > saves && s.Disk.InFlight != nil {
				took = max(took, w.Now()-s.SaveAt)
			}
			return took > 30*time.Millisecond
		})
		if worn := took > 30*time.Millisecond; worn != (how == plan.WornDisk) {
			t.Errorf("%s: a save took %v", how, took)
		}
		w.Pardon()
		w.Heal()
		if hears, heard := reach(w, 2); hears+heard != 10 || !s.Up || s.Paused {
			t.Errorf("%s: not pardoned: hears %d, heard by %d", how, hears, heard)
		}
	}
}

// A leader that moves far off loses the lead, even if what was sent to and by a replica that was far off
// itself until now is still under way.
func TestWhoMovesFarOffLeadsNoMore(t *testing.T) {
	for _, streams := range []bool{false, true} {
		p := calm(3)
		p.Voters, p.Network.Streams = 3, streams
		w := start(p)
		w.Run(time.Second)
		w.Heal()
		lead := w.Leader()
		other := w.Servers[int(lead.ID)%3]
		w.Banish([]plan.Exile{{On: other.Name, How: plan.FarOff}})
		w.Run(w.Now() + time.Second)
		if w.Leader() != lead {
			t.Fatalf("streams %t: %s led, and does so no more", streams, lead.Name)
		}
		w.Pardon()
		w.Banish([]plan.Exile{{On: lead.Name, How: plan.FarOff}})
		w.Run(w.Now() + cluster.FarOff + 5*timing.ElectionBase)
		if now := w.Leader(); now == nil || now == lead {
			t.Errorf("streams %t: %s is far off, and nobody else leads", streams, lead.Name)
		}
	}
}

// What the core owes and does not pay is a failure that names the debt.
func TestDebtsOfTheCoreAreNamed(t *testing.T) {
	tier.Slow(t)
	cutAll := func(w *World) {
		for _, a := range w.Servers {
			for _, b := range w.Servers {
				w.Exiles.SetCut(a.ID, b.ID, true)
			}
		}
	}
	for _, bug := range []struct {
		name, says string
		plant      func(w *World)
	}{
		{"a leader that stops for no reason", "unnecessary election", func(w *World) {
			w.Server(w.living.leader).Paused = true
		}},
		{"nobody can talk to anybody", "there is no leader", func(w *World) {
			w.living.leader = 0
			cutAll(w)
			w.Run(w.Now() + time.Second)
			w.await(result.LeaderDeadline, w.unsettled)
		}},
		{"nothing is committed", "commit deadline missed", func(w *World) {
			w.living.commit = debt{goal: 1 << 40, got: 1 << 39, since: w.Now() - w.living.limits.commit}
		}},
		{"a follower is left behind", "catch-up deadline missed", func(w *World) {
			w.living.applied[1] = debt{goal: 1 << 40, got: 1 << 39, since: w.Now() - w.living.limits.catchUp}
			w.living.applied[2], w.living.applied[3] = w.living.applied[1], w.living.applied[1]
		}},
		{"a leader that does not hand over", "transfer: ", func(w *World) {
			for _, s := range w.Core() {
				s.Paused = true
			}
			w.handOver()
		}},
		{"too many elections", "too many elections", func(w *World) {
			w.living.excused = 100
			w.Server(5).Disk.Hard.Term = 1 << 20 // an excuse, but once too often
			w.needless(w.Server(w.living.leader))
		}},
	} {
		w := secondPhase([]plan.Exile{{On: "n5", How: plan.CutOff}}, bug.plant)
		if !w.Failed() || w.Failure().Checker != "liveness" || !strings.Contains(w.Failure().Text, bug.says) {
			t.Errorf("%s: %v, want liveness to say %q", bug.name, w.Failure(), bug.says)
		}
	}
}

// An excuse is a fact: it holds while it is one, and not longer.
func TestExcusesAreFacts(t *testing.T) {
	w := start(calm(3))
	w.Run(1500 * time.Millisecond)
	w.Banish([]plan.Exile{{On: "n3", How: plan.CutOff}})
	last := raft.Index(len(w.Checks.Log))
	if why := w.lastCopyOutside(last); why != "" {
		t.Errorf("two of three disks have entry %d, and yet: %s", last, why)
	}
	for _, s := range w.Core() {
		s.Disk.Log = s.Disk.Log[:0]
	}
	if why := w.lastCopyOutside(last); !strings.Contains(why, "last intact copy is on n3, which is not in the healthy majority") {
		t.Errorf("only n3 has entry %d, but the excuse is %q", last, why)
	}
	w.Server(3).Disk.Log = nil
	if why := w.lastCopyOutside(last); why != "" {
		t.Errorf("nobody has entry %d, and yet: %s", last, why)
	}
	term := w.Server(3).Disk.Hard.Term
	if why := w.termFromOutside(term); !strings.Contains(why, "n3, which is not in the healthy majority") {
		t.Errorf("n3 is in term %d, but the excuse is %q", term, why)
	}
	if why := w.termFromOutside(term + 1); why != "" {
		t.Errorf("nobody outside is in term %d, and yet: %s", term+1, why)
	}
}

// While nobody can know whose rows are right nothing is owed. When somebody can, it is.
func TestADebtIsDueWhenItsExcuseEnds(t *testing.T) {
	for _, c := range []struct {
		name  string
		after func(w *World)
		fails bool
	}{
		{"all goes on", func(*World) {}, false},
		{"nobody leads", func(w *World) {
			for _, s := range w.Core() {
				s.Crash()
			}
		}, true},
	} {
		w := underWay(t, 3, func(p *plan.Plan) { p.Voters = 4 })
		r := chat.MessageRow(chat.Message{Index: 1 << 40, Conversation: 1 << 40, Body: "astray"})
		half := w.Servers[:2]
		w.After(time.Millisecond, "even", 0, func() {
			for _, s := range half {
				s.Disk.Put(r, nil)
			}
			w.AddWrongRow(r)
		})
		w.After(200*time.Millisecond, "not even", 0, func() {
			for _, s := range half {
				s.Disk.Remove(r, nil)
			}
			c.after(w)
		})
		w.trial(&plan.Liveness{For: plan.Span(time.Second)})
		if failed := w.Failed(); failed != c.fails {
			t.Errorf("%s: %v", c.name, w.Failure())
		}
	}
}

// Late copies of what a leader sent keep the others from missing it for up to a minute after its death. Until then
// nobody owes a new leader, and then it comes.
func TestADeadLeaderIsNotMissedWhileItsPacketsStillArrive(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(10) { // the packets leave a gap in some runs
		w := underWay(t, seed+1, func(p *plan.Plan) {
			p.Network.LatePpm, p.Network.LateMax = 1_000_000, plan.Span(time.Minute)
		})
		w.Load(w.Leader(), func() bool { return !w.Healed() }) // it has much to say
		w.Run(w.Now() + 6*time.Second)
		died, owed := w.Now(), w.limits().leader
		w.trial(&plan.Liveness{For: plan.Span(time.Second), Exiles: []plan.Exile{{On: plan.TheLeader, How: plan.Down}}})
		if w.Failed() {
			t.Fatalf("%v; %v after its death, and a leader is owed within %v", w.Failure(), w.Now()-died, owed)
		}
		t.Logf("seed %d ended %v after its death, and a leader is owed within %v", seed+1, w.Now()-died, owed)
		if w.Now() >= died+owed {
			return
		}
	}
	t.Error("the late packets never delayed the election beyond its usual limit")
}

// A sender waits longer after each snapshot that was refused. Healing does not end that pause.
func TestCatchingUpWaitsForTheSendersPause(t *testing.T) {
	tier.Slow(t)
	w := underWay(t, 7, func(p *plan.Plan) { p.Knobs.KeepEntries = 1 })
	lead, behind := w.Leader(), follower(w)
	w.Kill(behind, 1500*time.Millisecond)
	refused := w.RunUntil(time.Minute, func() bool {
		lead.Disk.Trouble.Spoiled = true
		return w.Stats.Marks[coverage.SnapshotSpoiled] == 5
	})
	lead.Disk.Trouble.Spoiled = false
	if !refused {
		t.Fatalf("fewer than 5 snapshots were spoiled: %v", w.Failure())
	}
	missed := lead.Status.Applied
	w.trial(&plan.Liveness{For: plan.Span(10 * time.Second)})
	if w.Failed() || behind.Status.Applied < missed {
		t.Errorf("%v; the follower has applied %d of %d entries", w.Failure(), behind.Status.Applied, missed)
	}
}

func TestSnapshotsThatFailAfterHealingExcuseNothing(t *testing.T) {
	tier.Slow(t)
	w := underWay(t, 7, func(p *plan.Plan) { p.Knobs.KeepEntries = 1 })
	lead := w.Leader()
	var spoilExports func()
	spoilExports = func() {
		lead.Disk.Trouble.Spoiled = true
		w.After(time.Millisecond, "spoil", 0, spoilExports)
	}
	spoilExports()
	w.Kill(follower(w), 1500*time.Millisecond)
	w.Run(w.Now() + 2*time.Second)
	w.trial(&plan.Liveness{For: plan.Span(20 * time.Second)})
	if !w.Failed() || !strings.Contains(w.Failure().Error(), "catch-up") {
		t.Errorf("got %v, want a failure to catch up", w.Failure())
	}
}
