package sim

import (
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
)

// comparing is a calm world in which replicas compare their rows often.
func comparing(t *testing.T, seed uint64) *world {
	t.Helper()
	return underWay(t, seed, func(p *Plan) { p.Knobs.DigestEvery = 16 })
}

// A replica that holds other rows than the log makes finds out at the next comparison, whoever it is and
// whatever the rows: it takes itself out, and comes back with the right ones.
func TestAWrongRowIsFoundAtTheNextComparison(t *testing.T) {
	for _, c := range []struct {
		name string
		on   func(*world) *server
		harm func(w *world, s *server)
	}{
		{"a follower has one too many", follower, func(w *world, s *server) { w.strike(Fault{ID: 1, Kind: WrongRow, On: s.name}) }},
		{"the leader has one too many", (*world).leader, func(w *world, s *server) { w.strike(Fault{ID: 1, Kind: WrongRow, On: s.name}) }},
		{"a message says something else", follower, func(w *world, s *server) { s.disk.put(anyMessage(t, s), nil) }},
	} {
		w := comparing(t, 7)
		s := c.on(w)
		w.without = []string{"digest", "repair"} // one knows at once, the other knows only of harm that faults do
		c.harm(w, s)
		from := s.disk.applied
		if !w.runUntil(time.Minute, func() bool { return s.status.Quarantine != "" }) {
			t.Errorf("%s: it never found out; %v", c.name, w.failure)
			continue
		}
		if at := s.disk.applied; at > (from/16+2)*16 { // what follows the comparison may be on the disk already
			t.Errorf("%s: wrong from entry %d on, and out at %d", c.name, from, at)
		}
		if s.status.Raft.Role.Kind == raft.Leader {
			t.Errorf("%s: it leads in quarantine", c.name)
		}
		w.recover()
		if w.failure != nil || w.stats.Marks[QuarantineEnds] != 1 || w.stats.Marks[QuarantineBegins] != 1 {
			t.Errorf("%s: %v, %d quarantines, %d ended", c.name, w.failure, w.stats.Marks[QuarantineBegins], w.stats.Marks[QuarantineEnds])
		}
	}
}

// anyMessage is a message that a disk holds, with another text.
func anyMessage(t *testing.T, s *server) row.Row {
	for _, table := range s.disk.tables {
		if r, ok := s.disk.table(table).any(s.w.dice.roll(diceDisk, 1)); ok && table.Name == "message" {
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
	w := underWay(t, 3, func(p *Plan) { p.Voters, p.Knobs.DigestEvery = 5, 16 })
	lead, other := w.leader(), follower(w)
	w.strike(Fault{ID: 1, Kind: WrongRow, On: lead.name})
	if !lead.disk.holds(w.astray[0]) {
		t.Fatal("nothing went astray")
	}
	if !w.atlas.damaged(lead) || w.atlas.excuses(lead) {
		t.Errorf("damaged: %t; it may halt for that: %t", w.atlas.damaged(lead), w.atlas.excuses(lead))
	}
	for i, kind := range []FaultKind{WrongRow, Wipe, Rot, LostRow} {
		w.strike(Fault{ID: 2 + uint64(i), Kind: kind, On: other.name})
	}
	if got := w.stats.Marks[DamageForbidden]; got != 4 || w.atlas.damaged(other) {
		t.Errorf("%d of 4 faults were refused; the other replica is damaged: %t", got, w.atlas.damaged(other))
	}
	w.recover()
	if w.failure != nil || w.atlas.undecided() || !w.atlas.allows(other) {
		t.Errorf("%v; after the quarantine it is undecided: %t", w.failure, w.atlas.undecided())
	}
}

// A leader whose rows are wrong, unnoticed, hands them on to one that has to catch up. Those two speak with one
// voice, also after a power cut: of three nobody knows then who is right, and of five the others do.
func TestASnapshotDoesNotOutvoteWhoIsRight(t *testing.T) {
	for i, voters := range []int{3, 5, 3, 5} {
		w := underWay(t, 6, func(p *Plan) { p.Voters, p.Knobs.KeepEntries = voters, 1 })
		lead, late := w.leader(), follower(w)
		late.crash()
		last := late.disk.last()
		if !w.runUntil(10*time.Second, func() bool { return lead.disk.compact.Index > last }) {
			t.Fatal("the log is not cut")
		}
		w.strike(Fault{ID: 1, Kind: WrongRow, On: lead.name})
		late.start()
		if !w.runUntil(10*time.Second, func() bool { return w.atlas.spread(w.astray[0]) == 2 }) {
			t.Fatalf("%d voters: the row has not spread; %v", voters, w.failure)
		}
		if i > 1 {
			for _, s := range w.servers {
				s.crash()
			}
			for _, s := range w.servers {
				s.start()
			}
		}
		w.runUntil(10*time.Second, func() bool { return w.atlas.spread(w.astray[0]) != 2 })
		if voters == 3 && w.runUntil(15*time.Second, func() bool { return !lead.status.Diverged }) { // each comparison finds it anew
			t.Errorf("writes go on, and nobody knows who is right")
		}
		w.recover()
		undecided := lead.status.Diverged
		if left := w.atlas.spread(w.astray[0]); w.failure != nil || undecided != (voters == 3) || undecided != (left == 2) || !undecided && left != 0 {
			t.Errorf("%d voters: %v; undecided: %t, %d hold the row", voters, w.failure, undecided, left)
		}
	}
}

// A wrong row may come to most in snapshots. Those who never had it still know better, and refill the others: they are
// not the ones to be kept down.
func TestTheFewWhoAreRightAreNotKeptDown(t *testing.T) {
	w := underWay(t, 3, func(p *Plan) { p.Voters, p.Knobs.KeepEntries = 5, 1 })
	lead := w.leader()
	late := slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return s == lead })[:2]
	for _, s := range late {
		s.crash()
	}
	last := max(late[0].disk.last(), late[1].disk.last())
	if !w.runUntil(10*time.Second, func() bool { return lead.disk.compact.Index > last }) {
		t.Fatalf("the log is not cut; %v", w.failure)
	}
	w.strike(Fault{ID: 1, Kind: WrongRow, On: lead.name})
	for _, s := range late {
		s.start()
	}
	if !w.runUntil(10*time.Second, func() bool { return late[0].status.Copy && late[1].status.Copy }) || w.atlas.spread(w.astray[0]) != 3 {
		t.Fatalf("%d hold the row; %v", w.atlas.spread(w.astray[0]), w.failure)
	}
	w.trial(&Liveness{For: Span(time.Second)})
	if left := w.atlas.spread(w.astray[0]); w.failure != nil || left != 0 {
		t.Errorf("%v; %d hold the row", w.failure, left)
	}
}

// What is wrong is outside the core, but its snapshot may arrive there just then. Of the two others one is wrong now,
// and the third that could decide is away: writes stop, and that is excused.
func TestACopyOfWhoIsAwayIsExcused(t *testing.T) {
	w := underWay(t, 6, func(p *Plan) { p.Knobs.KeepEntries = 1 })
	lead, late := w.leader(), follower(w)
	late.crash()
	last := late.disk.last()
	if !w.runUntil(10*time.Second, func() bool { return lead.disk.compact.Index > last }) {
		t.Fatal("the log is not cut")
	}
	w.strike(Fault{ID: 1, Kind: WrongRow, On: lead.name})
	late.start()
	if !w.runUntil(10*time.Second, func() bool { return late.disk.inFlight != nil && late.disk.inFlight.Install != nil }) {
		t.Fatalf("no snapshot is being installed; %v", w.failure)
	}
	w.run(w.now + time.Millisecond)
	w.trial(&Liveness{For: Span(time.Second)})
	if w.failure != nil || w.atlas.spread(w.astray[0]) != 2 {
		t.Errorf("%v; %d hold the row", w.failure, w.atlas.spread(w.astray[0]))
	}
}

// Where two of three hold different rows and the third is away, nobody knows who is right: there are no
// writes until it is back, and then there are.
func TestWritesStopWhileNobodyIsKnownToBeRight(t *testing.T) {
	w := comparing(t, 1)
	lead, other := w.leader(), follower(w)
	third := w.servers[6-int(lead.id)-int(other.id)-1]
	third.crash()
	w.strike(Fault{ID: 1, Kind: WrongRow, On: other.name})
	if !w.runUntil(time.Minute, func() bool { return lead.status.Diverged }) {
		t.Fatalf("they have not noticed; %v", w.failure)
	}
	w.run(w.now + time.Second)
	had := commands(w)
	w.run(w.now + 2*time.Second)
	if now := commands(w); now != had || !lead.status.Diverged {
		t.Errorf("%d commands went into the log meanwhile; they differ: %t", now-had, lead.status.Diverged)
	}
	third.start()
	w.recover()
	if w.failure != nil || other.status.Quarantine != "" || w.stats.Marks[QuarantineEnds] != 1 || commands(w) == had {
		t.Errorf("%v, quarantined: %q, %d refilled", w.failure, other.status.Quarantine, w.stats.Marks[QuarantineEnds])
	}
}

// In a world that goes beyond what is survived, one of three may be gone for good and another wrong. When the two
// that are left compare at last they differ, and that is all that can be asked of them.
func TestTwoThatAreLeftAndDifferAreExcused(t *testing.T) {
	w := underWay(t, 1, func(p *Plan) { p.Beyond = true })
	w.strike(Fault{ID: 1, Kind: Wipe, On: follower(w).name, For: Span(50 * time.Millisecond)})
	w.run(w.now + time.Second)
	w.strike(Fault{ID: 2, Kind: WrongRow, On: w.leader().name})
	if w.atlas.excused() {
		t.Fatal("they know before they have compared")
	}
	w.findAll(w.lost)
	if w.failure != nil || !w.atlas.excused() {
		t.Errorf("%v, excused: %t", w.failure, w.atlas.excused())
	}
}

// No two replicas hold the same state, so nobody knows who is right. A person stops all but one and condemns their
// rows (parleyd condemn): the one fills them again, whoever of them has the longest log, and nothing that was
// acknowledged is missing.
func TestAPersonSettlesADraw(t *testing.T) {
	for seed := range uint64(6) {
		w := underWay(t, seed, func(p *Plan) { p.Knobs.DigestEvery, p.Voters = 16, []int{3, 2, 5}[seed%3] })
		right := w.servers[seed%2]
		w.without = []string{"digest"} // it knows at once
		var wrong []*server
		for i, s := range w.servers {
			if s != right {
				nowhere := chat.Message{Index: 1<<40 + uint64(i), Conversation: 1 << 40, Seq: uint64(i), Body: "astray"}
				s.disk.put(chat.MessageRow(nowhere), nil)
				wrong = append(wrong, s)
			}
		}
		if !w.runUntil(time.Minute, func() bool { return w.leader() != nil && w.leader().status.Diverged }) {
			t.Fatalf("seed %d: they have not noticed; %v", seed, w.failure)
		}
		for _, s := range wrong {
			s.crash()
			if err := s.disk.apply(&replica.Save{Seq: s.disk.seq + 1, Condemn: true}, nil); err != nil {
				t.Fatal(err)
			}
		}
		had := commands(w)
		for _, s := range wrong {
			s.start()
		}
		w.recover()
		if w.failure != nil || w.stats.Marks[QuarantineEnds] != len(wrong) || right.status.Diverged || commands(w) == had {
			t.Errorf("seed %d: %v, %d refilled, they differ: %t, %d commands before, %d now", seed, w.failure,
				w.stats.Marks[QuarantineEnds], right.status.Diverged, had, commands(w))
		}
		other := func(s *server) bool {
			return s.disk.applied != right.disk.applied || s.disk.digest != right.disk.digest
		}
		if !w.runUntil(time.Minute, func() bool { return !slices.ContainsFunc(wrong, other) }) {
			t.Errorf("seed %d: the others never hold what n%d holds", seed, right.id)
		}
	}
}

// commands counts those of clients in the committed log.
func commands(w *world) int {
	n := 0
	for i := range w.checks.ghost {
		if r, err := replica.DecodeRequest(w.checks.ghost[i].Data); err == nil && r.Numbered {
			n++
		}
	}
	return n
}

// Entries that are damaged and not applied yet are asked of the others, who prove by the hash chain that they
// are the right ones. Until then this replica says nothing: it neither votes nor acknowledges.
func TestDamagedEntriesAreFetchedAgain(t *testing.T) {
	for seed := range uint64(8) {
		w := underWay(t, seed, func(p *Plan) { p.Knobs.Effects, p.Prefer = Span(3*time.Second), false }) // so that little is applied on disk
		s := follower(w)
		s.crash()
		d := s.disk
		if d.applied+3 >= d.last() {
			t.Fatalf("seed %d: %d of %d entries are applied on the disk", seed, d.applied, d.last())
		}
		for _, at := range []raft.Index{d.applied, d.applied + 2, d.last()} {
			if e, ok := d.entry(at); ok {
				d.scarred(scar{index: at, mark: markOf(e), gone: true})
			}
		}
		s.start()
		if s.status.Mending == "" || w.stats.Marks[EntriesMissed] != 1 {
			t.Fatalf("seed %d: it began with holes in its log; status %+v", seed, s.status)
		}
		w.recover()
		if w.failure != nil || w.stats.Marks[EntriesMended] != 1 || len(d.scars) != 0 {
			t.Errorf("seed %d: %v, %d scars, marks %v", seed, w.failure, len(d.scars), w.stats.Marks)
		}
	}
}

// A leader that was cut off has entries that nobody else ever had. If one of them is damaged there is nothing to
// fetch: it takes what the others have instead.
func TestATailOfItsOwnIsNotMended(t *testing.T) {
	tried := 0
	for seed := range uint64(4) {
		w := underWay(t, seed, nil)
		s := w.leader()
		from := s.disk.last()
		w.strike(Fault{ID: 1, Kind: Isolate, On: s.name, For: Span(2 * time.Second)})
		w.load(s, func() bool { return true })
		if !w.runUntil(time.Second, func() bool { return s.disk.last() > from }) {
			continue // nobody asked it for anything
		}
		tried++
		s.crash()
		last := s.disk.last()
		s.disk.scarred(scar{index: last, mark: s.disk.markAt(last), gone: true})
		w.run(w.now + 2*time.Second)
		s.start()
		w.recover()
		if w.failure != nil {
			t.Errorf("seed %d: %v; mending: %q", seed, w.failure, s.status.Mending)
		}
	}
	if tried == 0 {
		t.Error("no leader had entries of its own")
	}
}

// What rots on a replica that runs is found by its scrubber, or by a save that comes upon it first, and mended
// like what is found at a start.
func TestRotIsFoundWhileRunning(t *testing.T) {
	for _, kind := range append(rots(), rot{"row gone", loseRow, "", heals}) {
		if kind.outcome != heals && kind.outcome != refetched {
			continue
		}
		w := underWay(t, 5, nil)
		s := follower(w)
		life := s.life
		kind.spoil(s.disk, w.dice.roll(diceDisk, 40))
		if len(s.disk.scars) != 1 {
			t.Fatalf("%s: %d scars", kind.name, len(s.disk.scars))
		}
		w.run(w.now + 6*time.Second)
		if w.stats.Marks[RotScrubbed]+w.stats.Marks[StoppedForDamage] == 0 || len(s.disk.scars) != 0 || s.status.Quarantine != "" {
			t.Errorf("%s: %d scars after six seconds, quarantined: %q, marks %v", kind.name, len(s.disk.scars), s.status.Quarantine, w.stats.Marks)
		}
		w.recover()
		if w.failure != nil || s.life > life+1 {
			t.Errorf("%s: %v, life %d after %d", kind.name, w.failure, s.life, life)
		}
	}
}

// spread is on how many disks a row is that went astray.
func (a atlas) spread(r row.Row) (n int) {
	for _, s := range a.w.servers {
		if s.disk.holds(r) {
			n++
		}
	}
	return n
}
