package replica_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/replica/storagetest"
	"parley/core/session"
	"parley/core/store"
	"parley/internal/testing/tier"
)

// trio is three replicas in one goroutine. What is sent arrives, and what is to be saved is saved, at
// once and for nothing.
type trio struct {
	b        testing.TB
	now      time.Duration
	machines [3]*replica.Machine
	out      [3]replica.Output
	todo     []happening
	applied  int
	replies  []replica.Reply // to what was told last
	cut      [3]raft.Index   // what their stores have dropped …
	mostCut  raft.Index      // … and the most that one Save did
	bareCuts int             // Saves that dropped entries, and wrote no rows

	wrote map[raft.Index][]time.Duration  // when stores were given what had been applied up to an index
	loses func(*replica.PeerMessage) bool // nil: nothing is lost

	stores [3]store.Store
	stored bool // saves and fetches go to the stores
	pushes [3][]replica.Push
	files  folders
	push   pushServices
	clock  func(at int, q *replica.ClockQuery) replica.ClockRead // nil: that of push
	backUp func(at int) replica.BackedUp                         // responds to the note BackupWanted
}

type happening struct {
	at int
	in replica.Input
}

func newTrio(b testing.TB, keepEntries int, alter ...func(*replica.Config)) *trio {
	c := &trio{b: b, wrote: map[raft.Index][]time.Duration{}}
	set := chat.DefaultSettings()
	set.OpenAuth, set.SendPerSec, set.MaxQueue = true, 0, 1_000_000
	for i := range c.machines {
		id := raft.ID(i + 1)
		site := storagetest.NewMemory(storagetest.Birth{Node: id, Chain: raft.Chain{1}, Genesis: store.Genesis(set), Tables: store.Catalogue()})
		store, err := site.Open([16]byte{}, id)
		if err != nil {
			b.Fatal(err)
		}
		c.stores[i] = store
		rec, err := store.Recover()
		if err != nil {
			b.Fatal(err)
		}
		cfg := replica.Config{Raft: raft.Config{ID: id, Voters: []raft.ID{1, 2, 3}, Seed: uint64(id), Chain: raft.Chain{1}}, Epoch: 1,
			KeepEntries: keepEntries}
		for _, f := range alter {
			f(&cfg)
		}
		if c.machines[i], err = replica.New(cfg.WithUnsetSafeguardsOff(), rec, 0); err != nil {
			b.Fatal(err)
		}
	}
	return c
}

// step tells one replica something, and then all of them what comes of it.
func (c *trio) step(at int, in replica.Input) {
	c.todo, c.replies = append(c.todo[:0], happening{at, in}), c.replies[:0]
	for i := 0; i < len(c.todo); i++ {
		at, out := c.todo[i].at, &c.out[c.todo[i].at]
		out.Reset()
		c.machines[at].Step(c.now, c.todo[i].in, out)
		if out.Fatal != "" || len(out.Fetches) > 0 && !c.stored {
			c.b.Fatalf("n%d: %q, fetches %v", at+1, out.Fatal, out.Fetches)
		}
		for _, m := range out.Sends {
			if c.loses != nil && c.loses(&m) {
				continue
			}
			c.todo = append(c.todo, happening{int(m.To) - 1, replica.Peer{Message: &m}})
		}
		if out.Save != nil {
			if to := out.Save.Compact; to != 0 {
				c.mostCut, c.cut[at] = max(c.mostCut, to-c.cut[at]), to
				if out.Save.Applied == 0 {
					c.bareCuts++
				}
			}
			if to := out.Save.Applied; to != 0 {
				c.wrote[to] = append(c.wrote[to], c.now)
			}
			c.todo = append(c.todo, happening{at, replica.Stored{Saved: c.save(at, out.Save)}})
		}
		for _, f := range out.Fetches {
			rows, err := c.stores[at].Rows(f.Ranges)
			if err != nil {
				c.b.Fatal(err)
			}
			c.todo = append(c.todo, happening{at, replica.Fetched{ID: f.ID, Rows: rows}})
		}
		for _, s := range out.Stages {
			next, err := c.stores[at].Stage(s.Snapshot, s.Offset, s.Data)
			if err != nil {
				c.b.Fatal(err)
			}
			c.todo = append(c.todo, happening{at, replica.Staged{Snapshot: s.Snapshot, Next: next}})
		}
		for _, j := range out.FileJobs {
			c.todo = append(c.todo, happening{at, c.files.do(at, j)})
		}
		if p := out.Purge; p != nil {
			c.todo = append(c.todo, happening{at, replica.Purged{Through: p.Through}})
		}
		if out.Clock != nil && c.clock != nil {
			c.todo = append(c.todo, happening{at, c.clock(at, out.Clock)})
			out.Clock = nil
		}
		if slices.Contains(out.Notes, replica.Note{Kind: replica.BackupWanted}) {
			c.todo = append(c.todo, happening{at, c.backUp(at)})
		}
		for _, in := range c.push.do(c.now, out) {
			c.todo = append(c.todo, happening{at, in})
		}
		c.pushes[at] = append(c.pushes[at], out.Pushes...)
		c.replies = append(c.replies, out.Replies...)
		for _, r := range out.Replies {
			if r.Class == session.Applied && r.Code == "" {
				c.applied++
			}
		}
	}
}

func (c *trio) save(at int, s *store.Save) store.Saved {
	if !c.stored {
		return store.Saved{Seq: s.Seq}
	}
	saved, err := c.stores[at].Save(*s)
	if err != nil {
		c.b.Fatal(err)
	}
	return saved
}

// lead waits until one leads.
func (c *trio) lead() int {
	for range 10_000 {
		c.now += time.Millisecond
		for i, m := range c.machines {
			if c.now >= m.Deadline() {
				c.step(i, replica.Tick{})
			}
		}
		for i, m := range c.machines {
			if s := m.Status(); s.Raft.Role.Kind == raft.Leader && s.Applied > 0 {
				return i
			}
		}
	}
	c.b.Fatal("nobody leads")
	return 0
}

// pass lets time pass for all, deadline by deadline.
func (c *trio) pass(d time.Duration) {
	for until := c.now + d; c.now < until; {
		next := until
		for _, m := range c.machines {
			next = min(next, max(m.Deadline(), c.now+1))
		}
		c.now = next
		for i := range c.machines {
			c.step(i, replica.Tick{})
		}
	}
}

// crowd is people at the leader, each with the next call.
type crowd struct {
	leader int
	calls  []replica.Call
}

func (c *trio) signup(n int) *crowd {
	p := &crowd{c.lead(), make([]replica.Call, n)}
	for i := range p.calls {
		d := session.DeviceID{byte(i), byte(i >> 8), 1}
		p.calls[i] = replica.Call{Conn: replica.Conn(i + 1), ID: 1, Device: d, DSeq: 1, Command: chat.Signup{Name: fmt.Sprint("u", i)}, Date: 1}
	}
	c.step(p.leader, replica.Calls{List: p.calls})
	body := strings.Repeat("b", 256)
	for i := range p.calls {
		p.calls[i].Command = chat.Send{To: fmt.Sprint("u", (i+1)%n), Body: body}
	}
	return p
}

// send has everybody say something, all at once.
func (c *trio) send(p *crowd) {
	c.now += time.Microsecond
	for i := range p.calls {
		k := &p.calls[i]
		k.ID, k.DSeq, k.Through = k.ID+1, k.DSeq+1, k.DSeq
	}
	c.step(p.leader, replica.Calls{List: p.calls})
}

// A log that has grown too long is cut a little at a time: whatever a Save drops, everybody waits for.
func TestTheLogIsCutInPieces(t *testing.T) {
	tier.Slow(t)
	c := newTrio(t, 20_000)
	people := c.signup(1000)
	for range 30 {
		c.now += time.Second // effects are due
		c.send(people)
	}
	if c.applied != 31_000 {
		t.Fatalf("%d of 31,000 calls applied", c.applied)
	}
	if c.mostCut == 0 || c.mostCut > 2*1024 {
		t.Errorf("a Save dropped %d entries", c.mostCut)
	}
	for i, m := range c.machines {
		if s := m.Status().Raft; s.Last.Index-s.Compact.Index > 25_000 {
			t.Errorf("n%d keeps %d to %d", i+1, s.Compact.Index, s.Last.Index)
		}
	}
}

// Under load the log is cut in the saves that write rows, and still keeps to its bound.
func TestTheLogIsCutWithRows(t *testing.T) {
	tier.Slow(t)
	for _, load := range []struct {
		pause time.Duration // between a hundred sends
	}{{0}, {100 * time.Millisecond}} {
		c := newTrio(t, 8000)
		people := c.signup(100)
		for range 250 {
			c.pass(load.pause)
			c.send(people)
		}
		if c.bareCuts != 0 {
			t.Errorf("%+v: %d cuts without rows", load, c.bareCuts)
		}
		for i, m := range c.machines {
			if s := m.Status(); s.Durable-s.Raft.Compact.Index > 8000+4096 {
				t.Errorf("%+v: n%d keeps %d to %d", load, i+1, s.Raft.Compact.Index, s.Durable)
			}
		}
	}
}

// After a batch with many hot rows, the next one waits longer for company.
func TestBusyRowsAreWrittenLessOften(t *testing.T) {
	batches := func(people int, delay time.Duration) int {
		c := newTrio(t, 8000, func(cfg *replica.Config) { cfg.DigestEvery, cfg.BusyDelay = 400, delay })
		senders := c.signup(people)
		for range 10 {
			c.send(senders)
			c.pass(300 * time.Millisecond)
			c.pass(300 * time.Millisecond)
		}
		return len(c.wrote)
	}
	if with, without := batches(50, 2*time.Second), batches(50, 0); 3*with > 2*without {
		t.Errorf("50 people make %d batches, and %d without the delay", with, without)
	}
	if with, without := batches(5, 2*time.Second), batches(5, 0); with != without {
		t.Errorf("5 people make %d batches, and %d without the delay", with, without)
	}
}

// A leader keeps its log for a peer that may be restarting, but not for one that stays away.
func TestTheLogIsKeptForAPeerThatRestarts(t *testing.T) {
	c := newTrio(t, 500, func(cfg *replica.Config) { cfg.KeepAway = 5 * time.Second })
	people := c.signup(100)
	away := raft.ID((people.leader+1)%3 + 1)
	c.loses = func(m *replica.PeerMessage) bool { return m.From == away || m.To == away }
	for _, want := range []bool{false, true} {
		for range 8 {
			c.send(people)
			c.pass(500 * time.Millisecond)
		}
		if cut := c.cut[people.leader]; cut > 0 != want {
			t.Errorf("after %v the log is cut up to %d", c.now, cut)
		}
	}
}

// Thousands of rows take a store as long as many saves. Replicas write them in turn, so that two of three always
// acknowledge what is new.
func TestReplicasTakeTurnsToWriteWhatWasApplied(t *testing.T) {
	tier.Slow(t)
	for _, pause := range []time.Duration{2 * time.Millisecond, 20 * time.Millisecond} { // 25,000 and 2,500 a second
		c := newTrio(t, 0)
		people := c.signup(50)
		for range 350 {
			c.now += pause
			for i := range c.machines {
				c.step(i, replica.Tick{})
			}
			c.send(people)
		}
		period := min(500*time.Millisecond, 4096/50*pause)
		for _, at := range []raft.Index{4096, 8192, 12288} {
			times := c.wrote[at]
			if len(times) != 3 {
				t.Fatalf("%d replicas have written %d, want 3", len(times), at)
			}
			for i := range times[1:] {
				if apart := times[i+1] - times[i]; apart < period/4 || apart > period/2 {
					t.Errorf("every %v: rows up to %d are written %v apart, of %v", pause, at, apart, period)
				}
			}
		}
	}
}

// Batches with many hot rows are written less often, and the replicas spread their turns over that longer interval.
func TestBusyReplicasSpreadTheirTurns(t *testing.T) {
	const interval = 2500 * time.Millisecond
	c := newTrio(t, 0, func(cfg *replica.Config) { cfg.DigestEvery, cfg.BusyDelay = 400, 2*time.Second })
	people := c.signup(50)
	settle := func() {
		for range 100 {
			c.pass(interval / 50)
		}
	}
	settle()
	clear(c.wrote)
	c.send(people)
	settle()
	if len(c.wrote) != 1 {
		t.Fatalf("%d batches were written, want 1", len(c.wrote))
	}
	for _, times := range c.wrote {
		if len(times) != 3 || min(times[1]-times[0], times[2]-times[1]) < interval/4 {
			t.Errorf("the replicas wrote the batch at %v, want a third of %v apart", times, interval)
		}
	}
}

// A leader whose disk is filling up refuses what others have room for: it hands over, until somebody leads who has
// room. If nobody has, they do not go on like that for ever.
func TestALeaderShortOfSpaceHandsOver(t *testing.T) {
	tier.Slow(t)
	c := newTrio(t, 0)
	people := c.signup(1)
	short := func(at int, free int64) { c.step(at, replica.Disk{Free: free}) }
	first := people.leader
	second := (first + 1) % 3
	short(first, 40<<20)
	short(second, 40<<20)
	before := c.applied
	if c.send(people); c.applied != before {
		t.Error("it takes a message all the same")
	}
	terms := func(d time.Duration) raft.Term {
		was := c.machines[first].Status().Raft.Role.Term
		c.pass(d)
		return c.machines[first].Status().Raft.Role.Term - was
	}
	terms(10 * time.Second)
	if people.leader = c.lead(); people.leader == first || people.leader == second {
		t.Fatalf("after ten seconds n%d leads, which has no room", people.leader+1)
	}
	people.calls[0].DSeq-- // it was not taken
	if c.send(people); c.applied != before+1 {
		t.Error("who has room does not take a message")
	}
	short(people.leader, 40<<20)
	if n := terms(time.Hour); n == 0 || n > 60 {
		t.Errorf("%d elections in an hour in which nobody had room", n)
	}
}
