package cluster

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// Each trouble of a disk does what it says, and is survived.
func TestTroublesOfADisk(t *testing.T) {
	tier.Slow(t)
	for _, c := range []struct {
		fault plan.Fault
		on    func(*World) *Server
		marks []plan.Mark
	}{
		{plan.Fault{Kind: plan.Stall, For: plan.Span(3 * time.Second)}, (*World).Leader,
			[]plan.Mark{coverage.StallOutlasted}},
		{plan.Fault{Kind: plan.Stall, For: plan.Span(25 * time.Second)}, (*World).Leader,
			[]plan.Mark{coverage.StallOutlasted, coverage.SaveOverdue}},
		{plan.Fault{Kind: plan.TornSave, For: plan.Span(200 * time.Millisecond)}, follower,
			[]plan.Mark{coverage.TornDropped}},
		{plan.Fault{Kind: plan.FsyncError, Arg: 0}, follower, []plan.Mark{coverage.SaveFailed}},
		{plan.Fault{Kind: plan.FsyncError, Arg: 1}, follower,
			[]plan.Mark{coverage.SaveFailed, coverage.VisibleNotDurable}},
		{plan.Fault{Kind: plan.FsyncError, Arg: 3}, follower, []plan.Mark{coverage.SaveFailed, coverage.VisibleLost}},
		{plan.Fault{Kind: plan.FsyncError, Arg: 3}, (*World).Leader,
			[]plan.Mark{coverage.SaveFailed, coverage.VisibleLost}},
		{plan.Fault{Kind: plan.NoSpace, For: plan.Span(2 * time.Second)}, follower,
			[]plan.Mark{coverage.SaveFailed, coverage.OutOfSpace, coverage.RefusedForSpace}},
		{plan.Fault{Kind: plan.NoSpace, For: plan.Span(2 * time.Second)}, (*World).Leader,
			[]plan.Mark{coverage.SaveFailed, coverage.OutOfSpace, coverage.RefusedForSpace}},
		{plan.Fault{Kind: plan.NoSpace, For: plan.Span(3 * time.Second), Arg: HardSpace - 1}, follower,
			[]plan.Mark{coverage.EntriesDeclined}},
		{plan.Fault{Kind: plan.NoSpace, For: plan.Span(3 * time.Second), Arg: HardSpace - 1}, (*World).Leader,
			[]plan.Mark{coverage.FullHandOver, coverage.EntriesDeclined}},
		{plan.Fault{Kind: plan.NoSpace, For: plan.Span(3 * time.Second), Arg: SoftSpace}, (*World).Leader,
			[]plan.Mark{coverage.CommandRefusedForSpace}},
	} {
		w := underWay(t, 7, nil)
		s := c.on(w)
		c.fault.ID = 1
		c.fault.On = s.Name
		life := s.Life
		w.Strike(c.fault)
		w.Run(w.now + time.Duration(c.fault.For) + 2*time.Second)
		for _, m := range c.marks {
			if w.Stats.Marks[m] == 0 {
				t.Errorf("%v: %q was not seen; seen: %v", c.fault, m, w.Stats.Marks)
			}
		}
		if lives := c.fault.For >= plan.Span(3*time.Second); lives != (s.Life == life) {
			t.Errorf("%v: life %d after %d", c.fault, s.Life, life)
		}
		w.Recover()
		if w.failure != nil || s.Halted != "" {
			t.Errorf("%v: %v %s", c.fault, w.failure, s.Halted)
		}
	}
}

// A server whose disk stalls for long leaves the service, and is back in the same life. So is the only voter.
func TestStalledServerComesBack(t *testing.T) {
	for _, voters := range []int{1, 3} {
		w := underWay(t, 7, func(p *plan.Plan) {
			p.Voters = voters
			p.Knobs.StallAfter = plan.Span(2 * time.Second)
		})
		s := w.Leader()
		life := s.Life
		w.Strike(plan.Fault{ID: 1, Kind: plan.Stall, On: s.Name, For: plan.Span(25 * time.Second)})
		w.Run(w.now + 30*time.Second)
		if w.Stats.Marks[coverage.StallOver] != 1 || s.Life != life || s.Status.Raft.Role.Leader == 0 {
			t.Errorf("%d voters: life %d after %d, with the leader %v; seen: %v",
				voters, s.Life, life, s.Status.Raft.Role.Leader, w.Stats.Marks)
		}
		w.Recover()
		if w.failure != nil {
			t.Errorf("%d voters: %v", voters, w.failure)
		}
	}
}

// A disk that cannot be read ends the life that wants to read, and refuses starts as long as it lasts.
func TestADiskThatCannotBeRead(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.Strike(plan.Fault{ID: 1, Kind: plan.ReadError, On: s.Name, For: plan.Span(2 * time.Second), Arg: 0x55})
	s.fetch(replica.Fetch{ID: 1 << 40})
	if s.Up {
		t.Error("it read on")
	}
	w.Run(w.now + 1900*time.Millisecond)
	if s.Up || w.Stats.Marks[coverage.RefusedUnreadable] == 0 {
		t.Errorf("up: %t, starts refused: %d", s.Up, w.Stats.Marks[coverage.RefusedUnreadable])
	}
	w.Recover()
	if w.failure != nil {
		t.Error(w.failure)
	}
}

// While all replicas start their disks cannot be read, and SQLite calls some of that damage. Nothing is repaired for
// it, whatever the stores are told: each waits until its disk answers, and then all that was there is there.
func TestADiskThatDoesNotAnswerIsNotDamaged(t *testing.T) {
	for _, c := range []struct {
		answers uint64
		mark    plan.Mark
	}{
		{0x5555555555555555, coverage.RefusedUnreadable}, // the system's error
		{0xaaaaaaaaaaaaaaaa, coverage.RefusedUnreadable}, // damage, and the error
		{0x3333333333333333, coverage.DamageUnconfirmed}, // damage, and a moment later none
		{0xffffffffffffffff, coverage.RefusedUnreadable}, // damage, and the next time an error beside it
	} {
		w := underWay(t, 7, nil)
		had := len(w.Checks.Log)
		w.Strike(plan.Fault{ID: 1, Kind: plan.BadStart, For: plan.Span(5 * time.Second), Arg: c.answers})
		w.Run(w.now + 4*time.Second)
		marks := w.Stats.Marks
		if marks[c.mark] < len(w.Servers) || (len(w.Checks.Log) != had && c.mark == coverage.RefusedUnreadable) {
			t.Errorf("%x: refused %d times; %d entries are committed, before %d",
				c.answers, marks[c.mark], len(w.Checks.Log), had)
		}
		w.Recover()
		if marks = w.Stats.Marks; w.failure != nil ||
			marks[coverage.StartedDamaged]+marks[coverage.StartedWithCorruptEntries]+marks[coverage.HaltedForDamage] > 0 {
			t.Errorf("%x: %v, marks %v", c.answers, w.failure, marks)
		}
	}
}

// A server that ends in order closes its store, and leaves what a crash would have left: after it was asked to stop,
// and after a save that failed and may be visible without being durable.
func TestAnOrderlyEndLeavesWhatACrashWould(t *testing.T) {
	for _, asked := range []bool{true, false} {
		w := underWay(t, 7, nil)
		s := follower(w)
		looked := new(w.Statistics().Checks).Of("repair")
		if asked {
			w.Stop(s, time.Minute)
		} else {
			s.armedFaults.sync = []plan.Fault{{Kind: plan.FsyncError, Arg: 1}}
		}
		w.RunUntil(5*time.Second, func() bool { return !s.Up })
		if visible := s.Disk.Unsynced != nil; w.failure != nil || s.Up || visible == asked ||
			new(w.Statistics().Checks).Of("repair") == looked {
			t.Errorf("asked to stop: %t: %v; up: %t, visible and not durable: %t", asked, w.failure, s.Up, visible)
		}
	}
}

// A disk that cannot be read for long makes its server give up, and a person starts that again.
func TestAPersonLooksAtADiskThatDoesNotAnswer(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.Strike(plan.Fault{ID: 1, Kind: plan.ReadError, On: s.Name, For: plan.Span(90 * time.Second), Arg: 0x55})
	w.Kill(s, 50*time.Millisecond)
	w.Run(w.now + 2*time.Minute)
	if w.failure != nil || !s.Up || s.Halted != "" || w.Stats.Marks[coverage.OperatorInspectedDisk] != 1 {
		t.Errorf("%v; up: %t, halted: %q, persons: %d", w.failure, s.Up, s.Halted, w.Stats.Marks[coverage.OperatorInspectedDisk])
	}
}

// A server that cannot open its files for want of descriptors starts once it can.
func TestNoFilesToOpen(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.Strike(plan.Fault{ID: 1, Kind: plan.NoFiles, On: s.Name, For: plan.Span(2 * time.Second)})
	w.Run(w.now + 1900*time.Millisecond)
	if s.Up || w.Stats.Marks[coverage.RefusedForFiles] == 0 {
		t.Errorf("up: %t, starts refused: %d", s.Up, w.Stats.Marks[coverage.RefusedForFiles])
	}
	w.Run(w.now + 3*time.Second)
	if w.failure != nil || !s.Up {
		t.Errorf("%v, up: %t", w.failure, s.Up)
	}
}

// What rots on a replica is found when it is next opened. Damaged rows and entries are replaced; without its
// vote it stops, with the reason, and the others go on without it.
func TestRotIsFound(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for i, kind := range disk.Rots() {
		for seed := range uint64(3) {
			w := underWay(t, seed, nil)
			s := follower(w)
			w.Strike(plan.Fault{ID: 40 + seed, Kind: plan.Rot, On: s.Name, Arg: uint64(2*i + 1),
				For: plan.Span(100 * time.Millisecond)})
			if n := len(s.Disk.Scars); (n != 1 && kind.Outcome != disk.Restored) || n == 0 {
				t.Fatalf("%s, seed %d: %d scars", kind.Name, seed, n)
			}
			w.Recover()
			if w.failure != nil {
				t.Errorf("%s, seed %d: %v", kind.Name, seed, w.failure)
			}
			found := map[string]bool{
				disk.Heals: w.Stats.Marks[coverage.StartedDamaged] == 1 &&
					w.Stats.Marks[coverage.QuarantineEnds] == 1,
				disk.Refetched: w.Stats.Marks[coverage.StartedWithCorruptEntries] == 1,
				disk.Restored: w.Stats.Marks[coverage.StartedWithCorruptEntries] == 1 &&
					w.Stats.Marks[coverage.StartedDamaged] == 1,
			}
			mended, can := found[kind.Outcome]
			switch {
			case can && (!mended || len(s.Disk.Scars) > 0 || s.Halted != ""):
				t.Errorf("%s, seed %d: it has %d scars and halts for %q; marks %v",
					kind.Name, seed, len(s.Disk.Scars), s.Halted, w.Stats.Marks)
			case !can && (s.Halted == "" || s.Up || !strings.Contains(s.Halted, kind.ErrorText)):
				t.Errorf("%s, seed %d: it halts for %q, want %q; up: %t", kind.Name, seed, s.Halted, kind.ErrorText, s.Up)
			}
		}
	}
}

// A rotten row that is not held in memory stops the replica that reads it, whoever asks. It is started again,
// and mended.
func TestARottenRowIsNotServed(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	for _, table := range s.Disk.Tables {
		r, ok := s.Disk.AnyRow(table, w.Dice.Roll(DiskPurpose, 1))
		if table.Hot || !ok {
			continue
		}
		s.Disk.AddScar(disk.ChangeRow(s.Disk, r))
		s.export(1 << 40)
		break
	}
	if s.Up || w.Stats.Marks[coverage.StoppedForDamage] != 1 {
		t.Errorf("up: %t, marks %v", s.Up, w.Stats.Marks)
	}
	w.Recover()
	if w.failure != nil || w.Stats.Marks[coverage.QuarantineEnds] != 1 {
		t.Errorf("%v, marks %v", w.failure, w.Stats.Marks)
	}
}

// An empty directory is not a new replica.
func TestAWipedDirectoryRefusesToStart(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.Strike(plan.Fault{ID: 1, Kind: plan.Wipe, On: s.Name, For: plan.Span(100 * time.Millisecond)})
	w.Recover()
	if w.failure != nil || s.Up || !strings.Contains(s.Halted, "there is no store") {
		t.Errorf("%v, up: %t, halted: %q", w.failure, s.Up, s.Halted)
	}
}

// A copy of another server's directory is not this one's.
func TestACopiedDirectoryRefusesToStart(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.Strike(plan.Fault{ID: 1, Kind: plan.Clone, On: s.Name, For: plan.Span(100 * time.Millisecond)})
	w.Recover()
	if w.failure != nil || s.Up || !strings.Contains(s.Halted, "this is the store of") {
		t.Errorf("%v, up: %t, halted: %q", w.failure, s.Up, s.Halted)
	}
}

// Who is to live a few lives more before its old image is put back dies no more once all has healed.
func TestNobodyLivesOnWhenAllHasHealed(t *testing.T) {
	w := underWay(t, 1, nil)
	s := w.Leader()
	w.Strike(plan.Fault{ID: 1, Kind: plan.OldImage, On: s.Name, For: plan.Span(4 * time.Second), Arg: 3})
	w.Run(w.now + 500*time.Millisecond)
	w.Heal()
	life := s.Life
	w.Run(w.now + 5*time.Second)
	if w.failure != nil || life == 1 || s.Life != life || s.RolledBack {
		t.Errorf("%v; life %d after %d, rolled back: %t", w.failure, s.Life, life, s.RolledBack)
	}
}

// A rolled-back server stays off even if only one peer has seen its later starts.
func TestOneWitnessStopsAnOldImage(t *testing.T) {
	for _, unseen := range []bool{false, true} {
		w := underWay(t, 7, nil)
		s := follower(w)
		w.Strike(plan.Fault{ID: 1, Kind: plan.OldImage, On: s.Name, For: plan.Span(2 * time.Second), Arg: 2})
		if unseen {
			w.Kill(w.Servers[6-int(s.ID)-int(w.Leader().ID)-1], 4*time.Second)
		}
		w.Run(w.now + 3*time.Second)
		w.Recover()
		if w.failure != nil || !strings.Contains(s.Halted, "seen it start") {
			t.Errorf("somebody has not seen it: %t: %v, halted: %q", unseen, w.failure, s.Halted)
		}
	}
}

// A snapshot that comes off the disk changed is not taken; another one is sent.
func TestAChangedSnapshotIsNotTaken(t *testing.T) {
	w := underWay(t, 7, func(p *plan.Plan) { p.Knobs.KeepEntries = 1 })
	s := follower(w)
	for _, o := range w.Servers {
		w.Strike(plan.Fault{ID: uint64(o.ID), Kind: plan.BadExport, On: o.Name})
	}
	w.Kill(s, 1500*time.Millisecond)
	w.Run(w.now + 3*time.Second)
	if w.Stats.Marks[coverage.SnapshotSpoiled] == 0 {
		t.Fatal("no snapshot was changed")
	}
	w.Recover()
	if w.failure != nil || s.Halted != "" || s.Disk.Compact.Index == 0 {
		t.Errorf("%v, halted: %q, snapshot at %d", w.failure, s.Halted, s.Disk.Compact.Index)
	}
}

// A row that is gone without a trace is missed by the digest when the store is opened.
func TestALostRowIsMissedAtStart(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(6) {
		w := underWay(t, seed, nil)
		s := follower(w)
		w.Strike(plan.Fault{ID: 3, Kind: plan.LostRow, On: s.Name, For: plan.Span(50 * time.Millisecond)})
		w.Run(w.now + 51*time.Millisecond)
		if why := s.Status.Quarantine; !strings.Contains(why, "digest") {
			t.Errorf("seed %d: in quarantine for %q", seed, why)
		}
		w.Recover()
		if w.failure != nil || w.Stats.Marks[coverage.QuarantineEnds] != 1 {
			t.Errorf("seed %d: %v, marks %v", seed, w.failure, w.Stats.Marks)
		}
	}
}

// Saves that are gone without a trace are not noticed by the store, and what was acknowledged can be
// lost: the checkers say so.
func TestALostSuffixIsNotSurvived(t *testing.T) {
	w := underWay(t, 7, nil)
	lead := w.Leader()
	forgetful := follower(w)
	other := w.Servers[6-int(lead.ID)-int(forgetful.ID)-1]
	cut := func(a, b *Server, by int) {
		w.ShutLink(a.ID, b.ID, by)
		w.ShutLink(b.ID, a.ID, by)
	}
	cut(lead, other, 1)
	cut(forgetful, other, 1)
	w.Run(w.now + 50*time.Millisecond)
	w.Strike(plan.Fault{ID: 1, Kind: plan.LostSuffix, On: forgetful.Name, For: plan.Span(time.Second)})
	w.Run(w.now + 990*time.Millisecond)
	had := forgetful.Disk.Last()
	w.Run(w.now + 10*time.Millisecond)
	lead.Crash()
	cut(forgetful, other, -1)
	w.Run(w.now + 70*time.Millisecond)
	if !forgetful.Up || forgetful.Halted != "" || forgetful.Disk.Last() >= had {
		t.Fatalf("up: %t, halted: %q, its log ended with %d, now with %d",
			forgetful.Up, forgetful.Halted, had, forgetful.Disk.Last())
	}
	w.Run(w.now + 5*time.Second)
	if w.failure == nil {
		t.Fatal("nobody noticed")
	}
	if c := w.failure.Checker; c != "completeness" && c != "raft" && c != "durable-ack" {
		t.Errorf("%v", w.failure)
	}
}

// Who was put back from a copy hears from the first who has seen more of it that it has forgotten something,
// and is silent for good: also if it was opened so often since that its boot number gives nothing away, and if the
// copy was made and put back within one life, whose term and entries then tell.
func TestAnOldImageIsNoticed(t *testing.T) {
	for _, c := range []struct {
		name        string
		lives, more int // after the copy was made, and after it was put back, unseen by anybody
		want        string
	}{
		{"fewer lives than were seen", 2, 0, "has already seen it start for the 3rd time, but this is its 2nd start"},
		{"as many", 1, 0, "a different copy"},
		{"more", 1, 4, "a different copy"},
		{"the same life", 0, 0, "it acknowledged entry"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := underWay(t, 7, nil)
			s := follower(w)
			back := w.now + 2*time.Second
			w.Strike(plan.Fault{ID: 1, Kind: plan.OldImage, On: s.Name, For: plan.Span(2 * time.Second)})
			for range c.lives {
				w.Kill(s, 50*time.Millisecond)
				w.Run(w.now + 300*time.Millisecond)
			}
			w.Run(back - time.Millisecond)
			alone := func(by int) {
				for _, o := range w.Servers {
					if o != s {
						w.ShutLink(o.ID, s.ID, by)
						w.ShutLink(s.ID, o.ID, by)
					}
				}
			}
			alone(1)
			w.Run(back + 300*time.Millisecond)
			for range c.more {
				w.Kill(s, 50*time.Millisecond)
				w.Run(w.now + 300*time.Millisecond)
			}
			if !s.Up {
				t.Fatalf("noticed by itself: %q", s.Halted)
			}
			alone(-1)
			w.Run(w.now + time.Second)
			if !strings.Contains(s.Halted, c.want) {
				t.Errorf("halted: %q, want %q", s.Halted, c.want)
			}
			if w.failure != nil || w.Leader() == nil {
				t.Errorf("the others do not go on: %v", w.failure)
			}
		})
	}
}

// Damage stays within what is survived, unless the plan goes beyond; then those that are left ask for
// nothing.
func TestTheAtlasKeepsAMajorityIntact(t *testing.T) {
	for _, beyond := range []bool{false, true} {
		w := underWay(t, 7, func(p *plan.Plan) { p.Beyond = beyond })
		for _, s := range w.Servers {
			w.Strike(plan.Fault{ID: uint64(s.ID), Kind: plan.Wipe, On: s.Name, For: plan.Span(50 * time.Millisecond)})
		}
		w.Run(w.now + 100*time.Millisecond)
		w.Recover()
		if left := len(w.Standing()); w.failure != nil || beyond != (left == 0) || (!beyond && left != 2) {
			t.Errorf("beyond: %t: %d are left, %v", beyond, left, w.failure)
		}
		if beyond != (w.Stats.Marks[coverage.BeyondExcused] > 0) ||
			beyond == (w.Stats.Marks[coverage.DamageForbidden] > 0) {
			t.Errorf("beyond: %t: marks %v", beyond, w.Stats.Marks)
		}
	}
}

// The only voter takes an operator's command on a full disk, in the room of its ballast.
func TestOnlyVoterUsesItsBallast(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(8) {
		w := underWay(t, seed, func(p *plan.Plan) { p.Voters = 1 })
		s := w.Leader()
		w.Strike(plan.Fault{ID: 1, Kind: plan.NoSpace, On: s.Name, For: plan.Span(5 * time.Second), Arg: HardSpace - 1})
		s.Take(s.FreeSpaceReport())
		before := s.Machine.Chat().Admin().OperatorSeq()
		for id := range uint64(3) { // the first may only raise the feature level
			s.Call(replica.Call{ID: 1<<40 + id, Query: replica.Operate{Command: chat.SetRole{Name: "nobody"}}})
			w.Run(w.now + 500*time.Millisecond)
		}
		if !s.Status.Full || s.releasedBallast == 0 || s.Machine.Chat().Admin().OperatorSeq() == before {
			t.Errorf("seed %d: full: %t, %d bytes released, at command %d",
				seed, s.Status.Full, s.releasedBallast, s.Machine.Chat().Admin().OperatorSeq())
		}
		w.Recover()
		if w.failure != nil {
			t.Errorf("seed %d: %v", seed, w.failure)
		}
	}
}

// A leader of several voters keeps its ballast, which would not let the others take an entry.
func TestFullMajorityKeepsItsBallast(t *testing.T) {
	w := underWay(t, 1, func(p *plan.Plan) { p.Voters = 3 })
	leader := w.Leader()
	for i, s := range w.Servers {
		w.Strike(plan.Fault{ID: uint64(1 + i), Kind: plan.NoSpace, On: s.Name, For: plan.Span(2 * time.Second),
			Arg: HardSpace - 1})
	}
	w.Run(w.now + time.Second)
	leader.Call(replica.Call{ID: 1 << 40, Query: replica.Operate{Command: chat.SetRole{Name: "nobody"}}})
	w.Run(w.now + 500*time.Millisecond)
	if w.failure != nil || !leader.Status.Full {
		t.Errorf("full: %t, failure: %v", leader.Status.Full, w.failure)
	}
}
