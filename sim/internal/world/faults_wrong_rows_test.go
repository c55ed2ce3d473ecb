package world

import (
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// comparing is a calm world in which replicas compare their rows often.
func comparing(t *testing.T, seed uint64) *World {
	t.Helper()
	return underWay(t, seed, func(p *plan.Plan) {
		p.Knobs.DigestEvery = 16
		p.Knobs.PurgeAfter = 0 // after a purge, a server that returns would get a snapshot and have no rows of its own
	})
}

// A replica that holds other rows than the log makes finds out at the next comparison, whoever it is and
// whatever the rows: it takes itself out, and comes back with the right ones.
func TestAWrongRowIsFoundAtTheNextComparison(t *testing.T) {
	tier.Slow(t)
	for _, c := range []struct {
		name string
		on   func(*World) *cluster.Server
		harm func(w *World, s *cluster.Server)
	}{
		{"a follower has one too many", follower, func(w *World, s *cluster.Server) { w.Strike(plan.Fault{ID: 1, Kind: plan.WrongRow, On: s.Name}) }},
		{"the leader has one too many", (*World).Leader, func(w *World, s *cluster.Server) { w.Strike(plan.Fault{ID: 1, Kind: plan.WrongRow, On: s.Name}) }},
		{"a message says something else", follower, func(w *World, s *cluster.Server) { s.Disk.Put(anyMessage(t, w.Dice, s), nil) }},
	} {
		w := comparing(t, 7)
		s := c.on(w)
		w.Without = []string{"digest", "repair"} // one knows at once, the other knows only of harm that faults do
		c.harm(w, s)
		from := s.Disk.Applied
		if !w.RunUntil(time.Minute, func() bool { return s.Status.Quarantine != "" }) {
			t.Errorf("%s: it never found out; %v", c.name, w.Failure())
			continue
		}
		if at := s.Disk.Applied; at > (from/16+2)*16 { // what follows the comparison may be on the disk already
			t.Errorf("%s: wrong from entry %d on, and out at %d", c.name, from, at)
		}
		if s.Status.Raft.Role.Kind == raft.Leader {
			t.Errorf("%s: it leads in quarantine", c.name)
		}
		w.Recover()
		if w.Failed() || w.Stats.Marks[coverage.QuarantineEnds] != 1 || w.Stats.Marks[coverage.QuarantineBegins] != 1 {
			t.Errorf("%s: %v, %d quarantines, %d ended", c.name, w.Failure(), w.Stats.Marks[coverage.QuarantineBegins], w.Stats.Marks[coverage.QuarantineEnds])
		}
	}
}

// anyMessage is a message that a disk holds, with another text.
func anyMessage(t *testing.T, dice plan.Dice, s *cluster.Server) row.Row {
	for _, table := range s.Disk.Tables {
		if r, ok := s.Disk.AnyRow(table, dice.Roll(cluster.DiskPurpose, 1)); ok && table.Name == "message" {
			r.Values = append([]row.Value(nil), r.Values...)
			r.Values[6].Str += " not"
			return r
		}
	}
	t.Fatal("nobody has said anything")
	return row.Row{}
}

// A row that the log did not ask for travels on with snapshots. Of five replicas two may have it before anybody
// notices; were a third one wrong in another way, no three would agree, and nobody would know who is right. So
// the atlas refuses all other damage until they agree again.
func TestWhoIsWrongMayInfectOthersSoNobodyElseIsHarmed(t *testing.T) {
	tier.Slow(t)
	w := underWay(t, 3, func(p *plan.Plan) { p.Voters, p.Knobs.DigestEvery = 5, 16 })
	lead, other := w.Leader(), follower(w)
	w.Strike(plan.Fault{ID: 1, Kind: plan.WrongRow, On: lead.Name})
	if !lead.Disk.Holds(w.Astray()[0]) {
		t.Fatal("nothing went astray")
	}
	if !w.Atlas.Damaged(lead) || w.Atlas.Excuses(lead) {
		t.Errorf("damaged: %t; it may halt for that: %t", w.Atlas.Damaged(lead), w.Atlas.Excuses(lead))
	}
	for i, kind := range []plan.FaultKind{plan.WrongRow, plan.Wipe, plan.Rot, plan.LostRow} {
		w.Strike(plan.Fault{ID: 2 + uint64(i), Kind: kind, On: other.Name})
	}
	if got := w.Stats.Marks[coverage.DamageForbidden]; got != 4 || w.Atlas.Damaged(other) {
		t.Errorf("%d of 4 faults were refused; the other replica is damaged: %t", got, w.Atlas.Damaged(other))
	}
	w.Recover()
	if w.Failed() || w.Atlas.Undecided() || !w.Atlas.Allows(other) {
		t.Errorf("%v; after the quarantine it is undecided: %t", w.Failure(), w.Atlas.Undecided())
	}
}

// A leader whose rows are wrong, unnoticed, hands them on to one that has to catch up. Those two speak with one
// voice, also after a power cut: of three nobody knows then who is right, and of five the others do.
func TestASnapshotDoesNotOutvoteWhoIsRight(t *testing.T) {
	tier.Slow(t)
	for i, voters := range []int{3, 5, 3, 5} {
		w := underWay(t, 6, func(p *plan.Plan) { p.Voters, p.Knobs.KeepEntries = voters, 1 })
		lead, late := w.Leader(), follower(w)
		w.Strike(plan.Fault{ID: 1, Kind: plan.WrongRow, On: lead.Name})
		late.Crash()
		last := late.Disk.Last()
		if !w.RunUntil(10*time.Second, func() bool { return lead.Disk.Compact.Index > last }) {
			t.Fatal("the log is not cut")
		}
		late.Start()
		if !w.RunUntil(10*time.Second, func() bool { return w.spread(w.Astray()[0]) == 2 }) {
			t.Fatalf("%d voters: the row has not spread; %v", voters, w.Failure())
		}
		if i > 1 {
			for _, s := range w.Servers {
				s.Crash()
			}
			for _, s := range w.Servers {
				s.Start()
			}
		}
		w.RunUntil(10*time.Second, func() bool { return w.spread(w.Astray()[0]) != 2 })
		if voters == 3 && w.RunUntil(15*time.Second, func() bool { return !lead.Status.Diverged }) { // each comparison finds it anew
			t.Errorf("writes go on, and nobody knows who is right")
		}
		w.Recover()
		undecided := lead.Status.Diverged
		if left := w.spread(w.Astray()[0]); w.Failed() || undecided != (voters == 3) || undecided != (left == 2) || !undecided && left != 0 {
			t.Errorf("%d voters: %v; undecided: %t, %d hold the row", voters, w.Failure(), undecided, left)
		}
	}
}

// A wrong row may come to most in snapshots. Those who never had it still know better, and refill the others: they are
// not the ones to be kept down.
func TestTheFewWhoAreRightAreNotKeptDown(t *testing.T) {
	w := underWay(t, 2, func(p *plan.Plan) { p.Voters, p.Knobs.KeepEntries = 5, 1 })
	lead := w.Leader()
	late := slices.DeleteFunc(slices.Clone(w.Servers), func(s *cluster.Server) bool { return s == lead })[:2]
	for _, s := range late {
		s.Crash()
	}
	last := max(late[0].Disk.Last(), late[1].Disk.Last())
	if !w.RunUntil(10*time.Second, func() bool { return lead.Disk.Compact.Index > last }) {
		t.Fatalf("the log is not cut; %v", w.Failure())
	}
	w.Strike(plan.Fault{ID: 1, Kind: plan.WrongRow, On: lead.Name})
	for _, s := range late {
		s.Start()
	}
	if !w.RunUntil(10*time.Second, func() bool { return late[0].Status.Copy && late[1].Status.Copy }) || w.spread(w.Astray()[0]) != 3 {
		t.Fatalf("%d hold the row; %v", w.spread(w.Astray()[0]), w.Failure())
	}
	w.trial(&plan.Liveness{For: plan.Span(time.Second)})
	if left := w.spread(w.Astray()[0]); w.Failed() || left != 0 {
		t.Errorf("%v; %d hold the row", w.Failure(), left)
	}
}

// What is wrong is outside the core, but its snapshot may arrive there just then. Of the two others one is wrong now,
// and the third that could decide is away: writes stop, and that is excused.
func TestACopyOfWhoIsAwayIsExcused(t *testing.T) {
	w := underWay(t, 6, func(p *plan.Plan) { p.Knobs.KeepEntries = 1 })
	lead, late := w.Leader(), follower(w)
	late.Crash()
	last := late.Disk.Last()
	if !w.RunUntil(10*time.Second, func() bool { return lead.Disk.Compact.Index > last }) {
		t.Fatal("the log is not cut")
	}
	w.Strike(plan.Fault{ID: 1, Kind: plan.WrongRow, On: lead.Name})
	late.Start()
	if !w.RunUntil(10*time.Second, func() bool { return late.Disk.InFlight != nil && late.Disk.InFlight.Install != nil }) {
		t.Fatalf("no snapshot is being installed; %v", w.Failure())
	}
	w.Run(w.Now() + time.Millisecond)
	w.trial(&plan.Liveness{For: plan.Span(time.Second)})
	if w.Failed() || w.spread(w.Astray()[0]) != 2 {
		t.Errorf("%v; %d hold the row", w.Failure(), w.spread(w.Astray()[0]))
	}
}

// Where two of three hold different rows and the third is away, nobody knows who is right: there are no
// writes until it is back, and then there are.
func TestWritesStopWhileNobodyIsKnownToBeRight(t *testing.T) {
	tier.Slow(t)
	w := comparing(t, 1)
	lead, other := w.Leader(), follower(w)
	third := w.Servers[6-int(lead.ID)-int(other.ID)-1]
	third.Crash()
	w.Strike(plan.Fault{ID: 1, Kind: plan.WrongRow, On: other.Name})
	if !w.RunUntil(time.Minute, func() bool { return lead.Status.Diverged }) {
		t.Fatalf("they have not noticed; %v", w.Failure())
	}
	w.Run(w.Now() + time.Second)
	had := commands(w)
	w.Run(w.Now() + 2*time.Second)
	if now := commands(w); now != had || !lead.Status.Diverged {
		t.Errorf("%d commands went into the log meanwhile; they differ: %t", now-had, lead.Status.Diverged)
	}
	third.Start()
	w.Recover()
	if w.Failed() || other.Status.Quarantine != "" || w.Stats.Marks[coverage.QuarantineEnds] != 1 || commands(w) == had {
		t.Errorf("%v, quarantined: %q, %d refilled", w.Failure(), other.Status.Quarantine, w.Stats.Marks[coverage.QuarantineEnds])
	}
}

// In a world that goes beyond what is survived, one of three may be gone for good and another wrong. When the two
// that are left compare at last they differ, and that is all that can be asked of them.
func TestTwoThatAreLeftAndDifferAreExcused(t *testing.T) {
	w := underWay(t, 1, func(p *plan.Plan) { p.Beyond = true })
	w.Strike(plan.Fault{ID: 1, Kind: plan.Wipe, On: follower(w).Name, For: plan.Span(50 * time.Millisecond)})
	w.Run(w.Now() + time.Second)
	w.Strike(plan.Fault{ID: 2, Kind: plan.WrongRow, On: w.Leader().Name})
	if w.Atlas.Excused() {
		t.Fatal("they know before they have compared")
	}
	w.findAll(w.lost)
	if w.Failed() || !w.Atlas.Excused() {
		t.Errorf("%v, excused: %t", w.Failure(), w.Atlas.Excused())
	}
}

// Only a leader refuses commands for a split. While just a follower has heard of it, the cluster owes all that it did before.
func TestASplitExcusesNothingWhileTheLeaderTakesWrites(t *testing.T) {
	var w *World
	var lead *cluster.Server
	for seed := uint64(1); lead == nil || lead.Status.Diverged; seed++ { // until the follower is the first to notice
		w = underWay(t, seed, func(p *plan.Plan) { p.Beyond, p.Knobs.DigestEvery = true, 16 })
		lead = w.Leader()
		other := follower(w)
		w.Servers[6-int(lead.ID)-int(other.ID)-1].Crash()
		other.Disk.Put(anyMessage(t, w.Dice, other), nil)
		w.Without = []string{"digest"} // it knows at once
		if !w.RunUntil(time.Minute, func() bool { return other.Status.Diverged }) || seed > 10 {
			t.Fatalf("seed %d: the follower is not the first to notice; %v", seed, w.Failure())
		}
	}
	if w.Atlas.Excused() {
		t.Error("excused while the leader takes writes")
	}
	if !w.RunUntil(time.Minute, func() bool { return lead.Status.Diverged }) || !w.Atlas.Excused() {
		t.Errorf("not excused when the leader has stopped writes; %v", w.Failure())
	}
}

// No two replicas hold the same state, so nobody knows who is right. A person stops all but one and condemns their
// rows (parleyd condemn): the one fills them again, whoever of them has the longest log, and nothing that was
// acknowledged is missing.
func TestAPersonSettlesADraw(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(6) {
		w := underWay(t, seed, func(p *plan.Plan) { p.Knobs.DigestEvery, p.Voters = 16, []int{3, 2, 5}[seed%3] })
		right := w.Servers[seed%2]
		w.RunUntil(time.Minute, func() bool { // else one that lags is outvoted by digests from before the damage
			return !slices.ContainsFunc(w.Servers, func(s *cluster.Server) bool { return s.Disk.Applied != right.Disk.Applied })
		})
		w.Without = []string{"digest"} // it knows at once
		var wrong []*cluster.Server
		for i, s := range w.Servers {
			if s != right {
				nowhere := chat.Message{Index: 1<<40 + uint64(i), Conversation: 1 << 40, Seq: uint64(i), Body: "astray"}
				s.Disk.Put(chat.MessageRow(nowhere), nil)
				wrong = append(wrong, s)
			}
		}
		if !w.RunUntil(time.Minute, func() bool { return w.Leader() != nil && w.Leader().Status.Diverged }) {
			t.Fatalf("seed %d: they have not noticed; %v", seed, w.Failure())
		}
		for _, s := range wrong {
			s.Crash()
			if err := s.Disk.Apply(&store.Save{Seq: s.Disk.Seq + 1, Condemn: true}, nil); err != nil {
				t.Fatal(err)
			}
		}
		had := commands(w)
		for _, s := range wrong {
			s.Start()
		}
		w.Recover()
		if w.Failed() || w.Stats.Marks[coverage.QuarantineEnds] != len(wrong) || right.Status.Diverged || commands(w) == had {
			t.Errorf("seed %d: %v, %d refilled, they differ: %t, %d commands before, %d now", seed, w.Failure(),
				w.Stats.Marks[coverage.QuarantineEnds], right.Status.Diverged, had, commands(w))
		}
		other := func(s *cluster.Server) bool {
			return s.Disk.Applied != right.Disk.Applied || s.Disk.Digest != right.Disk.Digest
		}
		if !w.RunUntil(time.Minute, func() bool { return !slices.ContainsFunc(wrong, other) }) {
			t.Errorf("seed %d: the others never hold what n%d holds", seed, right.ID)
		}
	}
}

// commands counts those of clients in the committed log.
func commands(w *World) int {
	n := 0
	for i := range w.Checks.Log {
		if r, err := store.DecodeRequest(w.Checks.Log[i].Data); err == nil && r.Numbered {
			n++
		}
	}
	return n
}

// Entries that are damaged and not applied yet are asked of the others, who prove by the hash chain that they
// are the right ones. Until then this replica says nothing: it neither votes nor acknowledges.
func TestDamagedEntriesAreFetchedAgain(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(9) {
		if p := calm(seed); p.HasErasure() { // a sweep has its rows written at once
			continue
		}
		w := underWay(t, seed, func(p *plan.Plan) { p.Knobs.Effects, p.Prefer = plan.Span(3*time.Second), false }) // so that little is applied on disk
		s := follower(w)
		s.Crash()
		d := s.Disk
		if d.Applied+3 >= d.Last() {
			t.Fatalf("seed %d: %d of %d entries are applied on the disk", seed, d.Applied, d.Last())
		}
		for _, at := range []raft.Index{d.Applied, d.Applied + 2, d.Last()} {
			if e, ok := d.Entry(at); ok {
				d.AddScar(disk.Scar{Index: at, Mark: d.MarkAt(e.Index), Gone: true})
			}
		}
		s.Start()
		if s.Status.Mending == "" || w.Stats.Marks[coverage.EntriesMissed] != 1 {
			t.Fatalf("seed %d: it began with holes in its log; status %+v", seed, s.Status)
		}
		w.Recover()
		if w.Failed() || w.Stats.Marks[coverage.EntriesMended] != 1 || len(d.Scars) != 0 {
			t.Errorf("seed %d: %v, %d scars, marks %v", seed, w.Failure(), len(d.Scars), w.Stats.Marks)
		}
	}
}

// A leader that was cut off has entries that nobody else ever had. If one of them is damaged there is nothing to
// fetch: it takes what the others have instead.
func TestATailOfItsOwnIsNotMended(t *testing.T) {
	tier.Slow(t)
	tried := 0
	for seed := range uint64(4) {
		w := underWay(t, seed, nil)
		s := w.Leader()
		from := s.Disk.Last()
		w.Strike(plan.Fault{ID: 1, Kind: plan.Isolate, On: s.Name, For: plan.Span(2 * time.Second)})
		w.Load(s, func() bool { return true })
		if !w.RunUntil(time.Second, func() bool { return s.Disk.Last() > from }) {
			continue // nobody asked it for anything
		}
		tried++
		s.Crash()
		last := s.Disk.Last()
		s.Disk.AddScar(disk.Scar{Index: last, Mark: s.Disk.MarkAt(last), Gone: true})
		w.Run(w.Now() + 2*time.Second)
		s.Start()
		w.Recover()
		if w.Failed() {
			t.Errorf("seed %d: %v; mending: %q", seed, w.Failure(), s.Status.Mending)
		}
	}
	if tried == 0 {
		t.Error("no leader had entries of its own")
	}
}

// What rots on a replica that runs is found by its scrubber, or by a save that comes upon it first, and mended
// like what is found at a start.
func TestRotIsFoundWhileRunning(t *testing.T) {
	tier.Slow(t)
	for _, kind := range append(disk.Rots(), disk.Rot{Name: "row gone", Spoil: disk.LoseRow, Outcome: disk.Heals}) {
		if kind.Outcome != disk.Heals && kind.Outcome != disk.Refetched {
			continue
		}
		w := underWay(t, 5, nil)
		s := follower(w)
		life := s.Life
		kind.Spoil(s.Disk, w.Dice.Roll(cluster.DiskPurpose, 40))
		if len(s.Disk.Scars) != 1 {
			t.Fatalf("%s: %d scars", kind.Name, len(s.Disk.Scars))
		}
		w.Run(w.Now() + 6*time.Second)
		if w.Stats.Marks[coverage.RotScrubbed]+w.Stats.Marks[coverage.StoppedForDamage] == 0 || len(s.Disk.Scars) != 0 || s.Status.Quarantine != "" {
			t.Errorf("%s: %d scars after six seconds, quarantined: %q, marks %v", kind.Name, len(s.Disk.Scars), s.Status.Quarantine, w.Stats.Marks)
		}
		w.Recover()
		if w.Failed() || s.Life > life+1 {
			t.Errorf("%s: %v, life %d after %d", kind.Name, w.Failure(), s.Life, life)
		}
	}
}

// spread is on how many disks a row is that went astray.
func (w *World) spread(r row.Row) (n int) {
	for _, s := range w.Servers {
		if s.Disk.Holds(r) {
			n++
		}
	}
	return n
}
