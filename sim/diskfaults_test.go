package sim

import (
	"strings"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// underWay is a calm world of three in which people have been talking for a while.
func underWay(t *testing.T, seed uint64, change func(p *Plan)) *world {
	t.Helper()
	p := calm(seed)
	if change != nil {
		change(&p)
	}
	w := newWorld(p, Options{})
	w.run(1500 * time.Millisecond)
	if w.failure != nil || w.leader() == nil {
		t.Fatalf("before the fault: %v", w.failure)
	}
	return w
}

// Each trouble of a disk does what it says, and is survived.
func TestTroublesOfADisk(t *testing.T) {
	for _, c := range []struct {
		fault Fault
		on    func(*world) *server
		marks []Mark
	}{
		{Fault{Kind: Stall, For: Span(3 * time.Second)}, (*world).leader, []Mark{StallOutlasted}},
		{Fault{Kind: Stall, For: Span(25 * time.Second)}, (*world).leader, []Mark{StallOutlasted, SaveOverdue}},
		{Fault{Kind: TornSave, For: Span(200 * time.Millisecond)}, follower, []Mark{TornDropped}},
		{Fault{Kind: FsyncError, Arg: 0}, follower, []Mark{SaveFailed}},
		{Fault{Kind: FsyncError, Arg: 1}, follower, []Mark{SaveFailed, VisibleNotDurable}},
		{Fault{Kind: FsyncError, Arg: 3}, follower, []Mark{SaveFailed, VisibleLost}},
		{Fault{Kind: FsyncError, Arg: 3}, (*world).leader, []Mark{SaveFailed, VisibleLost}},
		{Fault{Kind: NoSpace, For: Span(2 * time.Second)}, follower, []Mark{SaveFailed, OutOfSpace, RefusedForSpace}},
		{Fault{Kind: NoSpace, For: Span(2 * time.Second)}, (*world).leader, []Mark{SaveFailed, OutOfSpace, RefusedForSpace}},
		{Fault{Kind: NoSpace, For: Span(3 * time.Second), Arg: hardSpace - 1}, follower, []Mark{EntriesDeclined}},
		{Fault{Kind: NoSpace, For: Span(3 * time.Second), Arg: hardSpace - 1}, (*world).leader, []Mark{FullHandOver, EntriesDeclined}},
		{Fault{Kind: NoSpace, For: Span(3 * time.Second), Arg: softSpace}, (*world).leader, []Mark{CommandRefusedForSpace}},
	} {
		w := underWay(t, 7, nil)
		s := c.on(w)
		c.fault.ID, c.fault.On = 1, s.name
		life := s.life
		w.strike(c.fault)
		w.run(w.now + time.Duration(c.fault.For) + 2*time.Second)
		for _, m := range c.marks {
			if w.stats.Marks[m] == 0 {
				t.Errorf("%v: %q was not seen; seen: %v", c.fault, m, w.stats.Marks)
			}
		}
		if lives := c.fault.For == Span(3*time.Second); lives != (s.life == life) {
			t.Errorf("%v: life %d after %d", c.fault, s.life, life)
		}
		w.recover()
		if w.failure != nil || s.halted != "" {
			t.Errorf("%v: %v %s", c.fault, w.failure, s.halted)
		}
	}
}

// A disk that cannot be read ends the life that wants to read, and refuses starts as long as it lasts.
func TestADiskThatCannotBeRead(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.strike(Fault{ID: 1, Kind: ReadError, On: s.name, For: Span(2 * time.Second), Arg: 0x55})
	s.fetch(replica.Fetch{ID: 1 << 40})
	if s.up {
		t.Error("it read on")
	}
	w.run(w.now + 1900*time.Millisecond)
	if s.up || w.stats.Marks[RefusedUnreadable] == 0 {
		t.Errorf("up: %t, starts refused: %d", s.up, w.stats.Marks[RefusedUnreadable])
	}
	w.recover()
	if w.failure != nil {
		t.Error(w.failure)
	}
}

// While all replicas start their disks cannot be read, and SQLite calls some of that damage. Nothing is repaired for it,
// whatever the stores are told: each waits until its disk answers, and then all that was there is there.
func TestADiskThatDoesNotAnswerIsNotDamaged(t *testing.T) {
	for _, c := range []struct {
		answers uint64
		mark    Mark
	}{
		{0x5555555555555555, RefusedUnreadable}, // the system's error
		{0xaaaaaaaaaaaaaaaa, RefusedUnreadable}, // damage, and the error
		{0x3333333333333333, DamageUnconfirmed}, // damage, and a moment later none
		{0xffffffffffffffff, RefusedUnreadable}, // damage, and the next time an error beside it
	} {
		w := underWay(t, 7, nil)
		had := len(w.checks.ghost)
		w.strike(Fault{ID: 1, Kind: BadStart, For: Span(5 * time.Second), Arg: c.answers})
		w.run(w.now + 4*time.Second)
		marks := w.stats.Marks
		if marks[c.mark] < len(w.servers) || len(w.checks.ghost) != had && c.mark == RefusedUnreadable {
			t.Errorf("%x: refused %d times; %d entries are committed, before %d", c.answers, marks[c.mark], len(w.checks.ghost), had)
		}
		w.recover()
		if marks = w.stats.Marks; w.failure != nil || marks[StartedDamaged]+marks[StartedWithHoles]+marks[HaltedForDamage] > 0 {
			t.Errorf("%x: %v, marks %v", c.answers, w.failure, marks)
		}
	}
}

// A server that ends in order closes its store, and leaves what a crash would have left: after it was asked to stop, and after
// a save that failed and may be visible without being durable.
func TestAnOrderlyEndLeavesWhatACrashWould(t *testing.T) {
	for _, asked := range []bool{true, false} {
		w := underWay(t, 7, nil)
		s := follower(w)
		looked := w.stats.Checks[ofRepair]
		if asked {
			w.stop(s, time.Minute)
		} else {
			s.dangers.sync = []Fault{{Kind: FsyncError, Arg: 1}}
		}
		w.runUntil(5*time.Second, func() bool { return !s.up })
		if visible := s.disk.unsynced != nil; w.failure != nil || s.up || visible == asked || w.stats.Checks[ofRepair] == looked {
			t.Errorf("asked to stop: %t: %v; up: %t, visible and not durable: %t", asked, w.failure, s.up, visible)
		}
	}
}

// A disk that cannot be read for long makes its server give up, and a person starts that again.
func TestAPersonLooksAtADiskThatDoesNotAnswer(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.strike(Fault{ID: 1, Kind: ReadError, On: s.name, For: Span(90 * time.Second), Arg: 0x55})
	w.kill(s, 50*time.Millisecond)
	w.run(w.now + 2*time.Minute)
	if w.failure != nil || !s.up || s.halted != "" || w.stats.Marks[PersonCame] != 1 {
		t.Errorf("%v; up: %t, halted: %q, persons: %d", w.failure, s.up, s.halted, w.stats.Marks[PersonCame])
	}
}

// A server that cannot open its files for want of descriptors starts once it can.
func TestNoFilesToOpen(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.strike(Fault{ID: 1, Kind: NoFiles, On: s.name, For: Span(2 * time.Second)})
	w.run(w.now + 1900*time.Millisecond)
	if s.up || w.stats.Marks[RefusedForFiles] == 0 {
		t.Errorf("up: %t, starts refused: %d", s.up, w.stats.Marks[RefusedForFiles])
	}
	w.run(w.now + 3*time.Second)
	if w.failure != nil || !s.up {
		t.Errorf("%v, up: %t", w.failure, s.up)
	}
}

// What rots on a replica is found when it is next opened. Damaged rows and entries are replaced; without its
// vote it stops, with the reason, and the others go on without it.
func TestRotIsFound(t *testing.T) {
	t.Parallel()
	for i, kind := range rots() {
		for seed := range uint64(3) {
			w := underWay(t, seed, nil)
			s := follower(w)
			w.strike(Fault{ID: 40 + seed, Kind: Rot, On: s.name, Arg: uint64(2*i + 1), For: Span(100 * time.Millisecond)})
			if n := len(s.disk.scars); n != 1 && kind.outcome != restored || n == 0 {
				t.Fatalf("%s, seed %d: %d scars", kind.name, seed, n)
			}
			w.recover()
			if w.failure != nil {
				t.Errorf("%s, seed %d: %v", kind.name, seed, w.failure)
			}
			found := map[string]bool{
				heals:     w.stats.Marks[StartedDamaged] == 1 && w.stats.Marks[QuarantineEnds] == 1,
				refetched: w.stats.Marks[StartedWithHoles] == 1,
				restored:  w.stats.Marks[StartedWithHoles] == 1 && w.stats.Marks[StartedDamaged] == 1,
			}
			mended, can := found[kind.outcome]
			switch {
			case can && (!mended || len(s.disk.scars) > 0 || s.halted != ""):
				t.Errorf("%s, seed %d: it has %d scars and halts for %q; marks %v", kind.name, seed, len(s.disk.scars), s.halted, w.stats.Marks)
			case !can && (s.halted == "" || s.up || !strings.Contains(s.halted, kind.says)):
				t.Errorf("%s, seed %d: it halts for %q, want %q; up: %t", kind.name, seed, s.halted, kind.says, s.up)
			}
		}
	}
}

// A rotten row that is not held in memory stops the replica that reads it, whoever asks. It is started again,
// and mended.
func TestARottenRowIsNotServed(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	for _, table := range s.disk.tables {
		r, ok := s.disk.table(table).any(w.dice.roll(diceDisk, 1))
		if table.Hot || !ok {
			continue
		}
		was := r.Sum()
		s.disk.table(table).remove(r)
		r = bumped(r, len(table.Columns)-1)
		s.disk.table(table).insert(r)
		s.disk.scarred(scar{row: r, sum: was})
		s.export(1 << 40)
		break
	}
	if s.up || w.stats.Marks[StoppedForDamage] != 1 {
		t.Errorf("up: %t, marks %v", s.up, w.stats.Marks)
	}
	w.recover()
	if w.failure != nil || w.stats.Marks[QuarantineEnds] != 1 {
		t.Errorf("%v, marks %v", w.failure, w.stats.Marks)
	}
}

// An empty directory is not a new replica.
func TestAWipedDirectoryRefusesToStart(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.strike(Fault{ID: 1, Kind: Wipe, On: s.name, For: Span(100 * time.Millisecond)})
	w.recover()
	if w.failure != nil || s.up || !strings.Contains(s.halted, "there is no store") {
		t.Errorf("%v, up: %t, halted: %q", w.failure, s.up, s.halted)
	}
}

// A copy of another server's directory is not this one's.
func TestACopiedDirectoryRefusesToStart(t *testing.T) {
	w := underWay(t, 7, nil)
	s := follower(w)
	w.strike(Fault{ID: 1, Kind: Clone, On: s.name, For: Span(100 * time.Millisecond)})
	w.recover()
	if w.failure != nil || s.up || !strings.Contains(s.halted, "this is the store of") {
		t.Errorf("%v, up: %t, halted: %q", w.failure, s.up, s.halted)
	}
}

// Who is to live a few lives more before its old image is put back dies no more once all has healed.
func TestNobodyLivesOnWhenAllHasHealed(t *testing.T) {
	w := underWay(t, 1, nil)
	s := w.leader()
	w.strike(Fault{ID: 1, Kind: OldImage, On: s.name, For: Span(4 * time.Second), Arg: 3})
	w.run(w.now + 500*time.Millisecond)
	w.heal()
	life := s.life
	w.run(w.now + 5*time.Second)
	if w.failure != nil || life == 1 || s.life != life || s.rolledBack {
		t.Errorf("%v; life %d after %d, rolled back: %t", w.failure, s.life, life, s.rolledBack)
	}
}

// An old copy that seeds put back is one that all others have seen more of: the first that it meets stops it, and the
// rest goes on. Where one of them has not, nothing is put back.
func TestAnOldImageOfASeedIsAlwaysNoticed(t *testing.T) {
	for _, unseen := range []bool{false, true} {
		w := underWay(t, 7, nil)
		s := follower(w)
		w.strike(Fault{ID: 1, Kind: OldImage, On: s.name, For: Span(2 * time.Second), Arg: 2})
		if unseen {
			w.kill(w.servers[6-int(s.id)-int(w.leader().id)-1], 4*time.Second)
		}
		w.run(w.now + 3*time.Second)
		w.recover()
		if w.failure != nil || unseen != (s.halted == "") || !unseen && !strings.Contains(s.halted, "seen it opened") {
			t.Errorf("somebody has not seen it: %t: %v, halted: %q", unseen, w.failure, s.halted)
		}
	}
}

// A snapshot that comes off the disk changed is not taken; another one is sent.
func TestAChangedSnapshotIsNotTaken(t *testing.T) {
	w := underWay(t, 7, func(p *Plan) { p.Knobs.KeepEntries = 1 })
	s := follower(w)
	for _, o := range w.servers {
		w.strike(Fault{ID: uint64(o.id), Kind: BadExport, On: o.name})
	}
	w.kill(s, 1500*time.Millisecond)
	w.run(w.now + 3*time.Second)
	if w.stats.Marks[SnapshotSpoiled] == 0 {
		t.Fatal("no snapshot was changed")
	}
	w.recover()
	if w.failure != nil || s.halted != "" || s.disk.compact.Index == 0 {
		t.Errorf("%v, halted: %q, snapshot at %d", w.failure, s.halted, s.disk.compact.Index)
	}
}

// A row that is gone without a trace is missed by the digest when the store is opened.
func TestALostRowIsMissedAtStart(t *testing.T) {
	for seed := range uint64(6) {
		w := underWay(t, seed, nil)
		s := follower(w)
		w.strike(Fault{ID: 3, Kind: LostRow, On: s.name, For: Span(50 * time.Millisecond)})
		w.run(w.now + 51*time.Millisecond)
		if why := s.status.Quarantine; !strings.Contains(why, "digest") {
			t.Errorf("seed %d: in quarantine for %q", seed, why)
		}
		w.recover()
		if w.failure != nil || w.stats.Marks[QuarantineEnds] != 1 {
			t.Errorf("seed %d: %v, marks %v", seed, w.failure, w.stats.Marks)
		}
	}
}

// Saves that are gone without a trace are not noticed by the store, and what was acknowledged can be
// lost: the checkers say so.
func TestALostSuffixIsNotSurvived(t *testing.T) {
	w := underWay(t, 7, nil)
	lead, forgetful := w.leader(), follower(w)
	other := w.servers[6-int(lead.id)-int(forgetful.id)-1]
	cut := func(a, b *server, by int) {
		w.shutLink(a.id, b.id, by)
		w.shutLink(b.id, a.id, by)
	}
	cut(lead, other, 1)
	cut(forgetful, other, 1)
	w.run(w.now + 50*time.Millisecond)
	w.strike(Fault{ID: 1, Kind: LostSuffix, On: forgetful.name, For: Span(time.Second)})
	w.run(w.now + 990*time.Millisecond)
	had := forgetful.disk.last()
	w.run(w.now + 10*time.Millisecond)
	lead.crash()
	cut(forgetful, other, -1)
	w.run(w.now + 70*time.Millisecond)
	if !forgetful.up || forgetful.halted != "" || forgetful.disk.last() >= had {
		t.Fatalf("up: %t, halted: %q, its log ended with %d, now with %d", forgetful.up, forgetful.halted, had, forgetful.disk.last())
	}
	w.run(w.now + 5*time.Second)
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
		{"fewer lives than were seen", 2, 0, "has seen it opened for the 3rd time, and now it is the 2nd"},
		{"as many", 1, 0, "in another life"},
		{"more", 1, 4, "in another life"},
		{"the same life", 0, 0, "it acknowledged entry"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := underWay(t, 7, nil)
			s, back := follower(w), w.now+2*time.Second
			w.strike(Fault{ID: 1, Kind: OldImage, On: s.name, For: Span(2 * time.Second)})
			for range c.lives {
				w.kill(s, 50*time.Millisecond)
				w.run(w.now + 300*time.Millisecond)
			}
			w.run(back - time.Millisecond)
			alone := func(by int) {
				for _, o := range w.servers {
					if o != s {
						w.shutLink(o.id, s.id, by)
						w.shutLink(s.id, o.id, by)
					}
				}
			}
			alone(1)
			w.run(back + 300*time.Millisecond)
			for range c.more {
				w.kill(s, 50*time.Millisecond)
				w.run(w.now + 300*time.Millisecond)
			}
			if !s.up {
				t.Fatalf("noticed by itself: %q", s.halted)
			}
			alone(-1)
			w.run(w.now + time.Second)
			if !strings.Contains(s.halted, c.want) {
				t.Errorf("halted: %q, want %q", s.halted, c.want)
			}
			if w.failure != nil || w.leader() == nil {
				t.Errorf("the others do not go on: %v", w.failure)
			}
		})
	}
}

// Damage stays within what is survived, unless the plan goes beyond; then those that are left ask for
// nothing.
func TestTheAtlasKeepsAMajorityIntact(t *testing.T) {
	for _, beyond := range []bool{false, true} {
		w := underWay(t, 7, func(p *Plan) { p.Beyond = beyond })
		for _, s := range w.servers {
			w.strike(Fault{ID: uint64(s.id), Kind: Wipe, On: s.name, For: Span(50 * time.Millisecond)})
		}
		w.run(w.now + 100*time.Millisecond)
		w.recover()
		if left := len(w.standing()); w.failure != nil || beyond != (left == 0) || !beyond && left != 2 {
			t.Errorf("beyond: %t: %d are left, %v", beyond, left, w.failure)
		}
		if beyond != (w.stats.Marks[BeyondExcused] > 0) || beyond == (w.stats.Marks[DamageForbidden] > 0) {
			t.Errorf("beyond: %t: marks %v", beyond, w.stats.Marks)
		}
	}
}

// What is visible after a failed sync is not durable until the store has been opened again.
func TestWhatIsVisibleNeedNotBeDurable(t *testing.T) {
	chain := raft.Chain{'t'}
	for _, c := range []struct {
		name  string
		hasty bool
		open  bool
		want  raft.Index // after the power cut
	}{
		{"the power fails at once", false, false, 1},
		{"the store is opened before", false, true, 3},
		{"the store is opened without a sync", true, true, 1},
	} {
		d := newDisk(chain, nil)
		d.hasty = c.hasty
		seq, last := uint64(0), raft.Mark{Chain: chain}
		next := func() replica.Save {
			e := raft.Entry{Index: last.Index + 1, Term: 1}
			e.Chain = raft.ChainNext(last.Chain, &e)
			last = markOf(e)
			seq++
			return replica.Save{Seq: seq, Hard: &raft.Hard{Term: 1}, Append: []raft.Entry{e}}
		}
		if _, err := d.Save(next()); err != nil {
			t.Fatal(err)
		}
		second := next()
		if err := d.begin(&second); err != nil {
			t.Fatal(err)
		}
		if err := d.failSync(true); err == nil || d.last() != 2 || d.durable().last() != 1 {
			t.Fatalf("%s: %v, visible up to %d, durable up to %d", c.name, err, d.last(), d.durable().last())
		}
		if c.open {
			if err := d.reopen(); err != nil {
				t.Fatal(err)
			}
			if _, err := d.Save(next()); err != nil {
				t.Fatal(err)
			}
		}
		if lost := d.losePower(); lost != (c.want == 1) || d.last() != c.want {
			t.Errorf("%s: the log ends with %d, want %d; lost: %t", c.name, d.last(), c.want, lost)
		}
	}
}

// A damaged row outlasts a power cut, and is found, also if it was damaged while a save was not synced yet.
func TestDamageOutlastsAPowerCut(t *testing.T) {
	w := underWay(t, 7, nil)
	for _, harm := range []func(*disk, *roll) bool{loseRow, rots()[3].spoil} {
		d := newDisk(w.chain, replica.Genesis(w.plan.settings()))
		e := raft.Entry{Index: 1, Term: 1}
		e.Chain = raft.ChainNext(w.chain, &e)
		if err := d.begin(&replica.Save{Seq: 1, Hard: &raft.Hard{Term: 1}, Append: []raft.Entry{e}}); err != nil {
			t.Fatal(err)
		}
		d.failSync(true)
		if !harm(d, w.dice.roll(diceDisk, 1)) {
			t.Fatal("there is nothing to damage")
		}
		d.losePower()
		if rec, err := d.Recover(); rec.Verdict == replica.Clean {
			t.Errorf("it is found clean: %v", err)
		}
	}
}
