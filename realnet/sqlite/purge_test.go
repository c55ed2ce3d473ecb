package sqlite_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/core/raft"
	"parley/core/replica/storagetest"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/internal/testing/tier"
	"parley/realnet/sqlite"
)

var purgeSeeds = flag.Int("purges", tier.Size(1, 3), "TestPurgeForgets and TestPurgeBesideSaves try so many seeds")

// A text is its mark, again and again: "<", seven digits, ">".
const markSize = 9

// churn makes random saves whose rows and entries hold marked texts, and knows which of them are live.
type churn struct {
	t      *testing.T
	random *rand.Rand
	disk   *platter.Platter
	store  *sqlite.Store
	twin   store.Store // the reference, which gets the same saves

	seq     uint64
	log     []raft.Mark // the compacted mark, and the entries behind it
	applied raft.Index
	made    int
	rows    map[rowKey]int
	entries map[raft.Index]int
	dead    map[int]bool
}

type rowKey struct {
	table *row.Table
	n     int64
}

func newChurn(t *testing.T, seed int) *churn {
	c := &churn{t: t, random: rand.New(rand.NewPCG(uint64(seed), 40)), log: []raft.Mark{{Chain: birth.Chain}},
		rows: map[rowKey]int{}, entries: map[raft.Index]int{}, dead: map[int]bool{}}
	c.disk, c.store, _ = onPlatter(t)
	c.store.SetWALLimit(400_000)
	t.Cleanup(func() { c.store.Close() })
	var err error
	if c.twin, err = storagetest.NewMemory(birth).Open(birth.Cluster, birth.Node); err == nil {
		_, err = c.twin.Recover()
	}
	c.must(err)
	return c
}

func (c *churn) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// text makes a new one. Some are longer than a page.
func (c *churn) text() (mark int, text string) {
	c.made++
	times := 2 + c.random.IntN(30)
	if c.random.IntN(25) == 0 {
		times = c.random.IntN(1500) + 2
	}
	return c.made, strings.Repeat(fmt.Sprintf("<%07d>", c.made), times)
}

// next makes a save of so many effects, of which so many in a hundred delete.
func (c *churn) next(effects, deletes int) store.Save {
	c.seq++
	v := store.Save{Seq: c.seq}
	if last := c.log[len(c.log)-1].Index; last > c.applied && c.random.IntN(4) == 0 {
		v.CutFrom = last
		c.log = c.log[:len(c.log)-1]
	}
	for range 2 + c.random.IntN(6) {
		prev := c.log[len(c.log)-1]
		mark, text := c.text()
		e := raft.Entry{Index: prev.Index + 1, Term: raft.Term(c.seq), Kind: raft.Command, Data: []byte(text)}
		e.Chain = raft.ChainNext(prev.Chain, &e)
		c.dead[c.entries[e.Index]] = true
		c.entries[e.Index] = mark
		v.Append = append(v.Append, e)
		c.log = append(c.log, raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain})
	}
	c.applied = c.log[len(c.log)-2].Index
	v.Applied = c.applied
	v.Hard = &raft.Hard{Term: raft.Term(c.seq), Commit: c.applied}
	if c.random.IntN(5) == 0 {
		v.Compact = c.compact(c.random.IntN(len(c.log) - 1))
	}
	for range effects {
		v.Effects = append(v.Effects, c.effect(c.random.IntN(100) < deletes))
	}
	return v
}

// compact drops n entries.
func (c *churn) compact(n int) raft.Index {
	for _, m := range c.log[1 : n+1] {
		c.dead[c.entries[m.Index]] = true
	}
	c.log = c.log[n:]
	return c.log[0].Index
}

func (c *churn) effect(deletes bool) row.Effect {
	key := rowKey{[]*row.Table{messages, sessions}[c.random.IntN(2)], c.random.Int64N(1200)}
	mark, text := c.text()
	r := message(raft.Index(key.n), text)
	if key.table == sessions {
		r = session(key.n, 0)
		r.Values[3] = row.S(text)
	}
	c.dead[c.rows[key]] = true
	if deletes {
		delete(c.rows, key)
		return row.Effect{Op: row.Delete, Row: r}
	}
	c.rows[key] = mark
	return row.Effect{Op: row.Put, Row: r}
}

func (c *churn) saves(n, deletes int) {
	c.t.Helper()
	for range n {
		v := c.next(150, deletes)
		save(c.t, c.twin, v)
		save(c.t, c.store, v)
	}
}

// install lets the reference go ahead, and installs its snapshot.
func (c *churn) install(saves, deletes int) {
	c.t.Helper()
	seq := c.seq + 1
	for range saves {
		save(c.t, c.twin, c.next(150, deletes))
	}
	held, err := storagetest.Export(c.twin)
	c.must(err)
	c.must(storagetest.Stage(c.store, held, store.SnapshotPiece))
	c.compact(len(c.log) - 2)
	c.log = c.log[:1]
	v := store.Save{Seq: seq, Hard: &raft.Hard{Term: raft.Term(c.seq), Commit: c.applied}, Install: &held.Of}
	save(c.t, c.store, v)
	for ; seq < c.seq; seq++ { // so that both count alike again
		save(c.t, c.store, store.Save{Seq: seq + 1})
	}
	c.seq++
	save(c.t, c.store, store.Save{Seq: c.seq})
	save(c.t, c.twin, store.Save{Seq: c.seq, CutFrom: c.applied + 1})
}

// reopen cuts the power, and opens what was synced. Its rows must be those of the reference.
func (c *churn) reopen() {
	c.t.Helper()
	old := c.disk
	c.disk = old.Crash(platter.Nothing, c.random)
	c.t.Cleanup(c.disk.Kill)
	old.Kill()
	c.store.Close()
	var err error
	c.store, err = openOn(c.disk)
	c.must(err)
	c.store.SetWALLimit(400_000)
	got, err := contentOf(c.store)
	c.must(err)
	want, err := storagetest.Export(c.twin)
	c.must(err)
	if got.snap.Of != want.Of || got.rec.Seq != c.seq || len(got.rec.Raft.Entries) != len(c.log)-1 {
		c.t.Fatalf("save %d with %d entries and rows %v, want %d with %d and %v",
			got.rec.Seq, len(got.rec.Raft.Entries), got.snap.Of.Digest, c.seq, len(c.log)-1, want.Of.Digest)
	}
}

// found lists the files that hold one of these marks, with the mark. It looks at what is seen, and at what is synced.
func (c *churn) found(marks map[int]bool) (list []string) {
	synced := c.disk.Crash(platter.Nothing, rand.New(rand.NewPCG(1, 1)))
	defer synced.Kill()
	for _, p := range []*platter.Platter{c.disk, synced} {
		for name, b := range p.Files() {
			for mark := range marksIn(b) {
				if marks[mark] {
					list = append(list, fmt.Sprint(name, " ", mark))
				}
			}
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

func marksIn(b []byte) map[int]bool {
	marks := map[int]bool{}
	for at := bytes.IndexByte(b, '<'); at >= 0 && at+markSize <= len(b); at = bytes.IndexByte(b, '<') {
		n := 0
		digits := b[at+markSize-1] == '>'
		for _, d := range b[at+1 : at+markSize-1] {
			n = 10*n + int(d-'0')
			digits = digits && '0' <= d && d <= '9'
		}
		b = b[at+1:]
		if digits {
			marks[n] = true
		}
	}
	return marks
}

// purge demands that no dead text is left afterwards, and that the search is not blind.
func (c *churn) purge() {
	c.t.Helper()
	for saves := 0; len(c.found(c.dead)) == 0; saves++ { // a checkpoint may just have removed all of them
		if saves == 10 {
			c.t.Fatal("there is nothing to purge")
		}
		c.saves(1, 50)
	}
	c.must(c.store.Purge(c.t.Context(), c.applied))
	if left := c.found(c.dead); len(left) > 0 {
		c.t.Fatalf("%d dead texts are left: %q", len(left), left[:min(len(left), 5)])
	}
}

func (c *churn) size() int { return c.disk.Bits("node.db") / 8 }

// After a purge no file holds a text that was deleted, overwritten, cut, compacted or replaced by a snapshot. That
// takes no rewrite, neither after a restart.
func TestPurgeForgets(t *testing.T) {
	tier.Again(t, "sweeps")
	t.Parallel()
	for seed := range *purgeSeeds {
		c := newChurn(t, seed)
		for _, do := range []func(){
			func() { c.saves(12, 20) },
			func() { c.install(3, 50) },
			func() { c.saves(8, 80); c.reopen(); c.saves(4, 40) },
		} {
			do()
			if !c.store.Wiped() {
				t.Fatalf("seed %d: the store wants to be rewritten", seed)
			}
			c.purge()
		}
		c.reopen()
	}
}

// secure_delete alone leaves copies of deleted rows in the gaps of pages. A start sees that, and the next
// purge removes them.
func TestSecureDeleteIsNotEnough(t *testing.T) {
	t.Parallel()
	c := newChurn(t, 0)
	c.store.KeepGaps()
	c.saves(10, 10)
	c.saves(10, 80)
	c.must(c.store.Purge(t.Context(), c.applied))
	left := c.found(c.dead)
	t.Logf("%d of %d dead texts are left", len(left), len(c.dead))
	if len(left) == 0 {
		t.Fatal("SQLite leaves no copies: is gap_wiper.go still needed?")
	}
	c.reopen()
	c.purge()
}

// Space returns to the file system: of a new store, of one that a released version wrote, and of one that a far smaller
// snapshot replaced. Each is then as a new one.
func TestPurgeShrinks(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"new", "released", "installed"} {
		t.Run(kind, func(t *testing.T) {
			c := newChurn(t, 1)
			if kind == "released" {
				c.must(c.store.Age())
			}
			c.saves(6, 0)
			c.reopen()
			full := c.size()
			c.store.SetWALLimit(10_000)
			if kind == "installed" {
				c.install(40, 100)
			} else {
				c.saves(40, 100)
			}
			if c.store.Wiped() != (kind == "new") {
				t.Errorf("needs no rewrite: %t", c.store.Wiped())
			}
			c.purge()
			if wal := c.disk.Bits("node.db-wal"); c.size() > full/2 || wal > 0 {
				t.Errorf("%d of %d bytes are left, and %d in the WAL", c.size(), full, wal/8)
			}
			c.reopen()
			if !c.store.Wiped() {
				t.Error("after a restart the store wants to be rewritten")
			}
		})
	}
}

// Rows that are blanked free no page, and their space returns all the same. Deleting the oldest rows takes no rewrite.
func TestPurgeRepacks(t *testing.T) {
	t.Parallel()
	const rows = 2000
	for _, op := range []row.Op{row.Put, row.Delete} {
		p, s, _ := onPlatter(t)
		s.SetWALLimit(20_000)
		var filling, erasing []row.Effect
		for i := range raft.Index(2 * rows) {
			filling = append(filling, row.Effect{Op: row.Insert, Row: message(i, strings.Repeat("t", 100))})
			if op == row.Put || i < rows {
				erasing = append(erasing, row.Effect{Op: op, Row: message(i, "")})
			}
		}
		l := &life{marks: []raft.Mark{{Chain: birth.Chain}}}
		var sizes []int
		for _, effects := range [][]row.Effect{filling, erasing} {
			v := l.next(2, 10)
			v.Effects = effects
			save(t, s, v)
			p.Fail(platter.Failure{}) // counts anew
			if err := s.Purge(t.Context(), 0); err != nil {
				t.Fatal(err)
			}
			sizes = append(sizes, p.Bits("node.db")/8)
		}
		if rewrites := p.Done(platter.Renaming); sizes[1] > sizes[0]*2/3 || (rewrites > 0) != (op == row.Put) {
			t.Errorf("operation %d: %d of %d bytes are left, after %d rewrites", op, sizes[1], sizes[0], rewrites)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

// A purge removes the copy of the database that a failed rewrite couldn't remove, and fails until it has done so.
func TestPurgeRemovesLeftoverDraft(t *testing.T) {
	t.Parallel()
	p, s, _ := onPlatter(t)
	defer s.Close()
	const name = "node.db.new"
	draft, err := p.Process(sqlite.PlatterDir).Open(filepath.Join(sqlite.PlatterDir, name), os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	if err := draft.Close(); err != nil {
		t.Fatal(err)
	}
	p.Fail(platter.Failure{Kind: platter.Removing, Nth: 1})
	if s.Purge(t.Context(), 0) == nil {
		t.Error("the purge succeeds although the draft is still there")
	}
	err = s.Purge(t.Context(), 0)
	if _, isLeft := p.Files()[name]; err != nil || isLeft {
		t.Errorf("the second purge returns %v, and the draft is left: %v", err, isLeft)
	}
}

// A purge, with or without a rewrite, runs beside saves, an install, readers and exports. It loses none of their
// changes, and forgets what was dead when it began.
func TestPurgeBesideSaves(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "sweeps")
	t.Parallel()
	for seed := range 2 * *purgeSeeds {
		c := newChurn(t, seed)
		if seed%2 == 0 {
			c.must(c.store.Age())
		}
		c.saves(15, 10)
		dead := maps.Clone(c.dead)
		through := c.applied
		done := make(chan struct{})
		var others sync.WaitGroup
		others.Go(func() { readUntil(t, c.store, done) })
		others.Go(func() {
			if _, err := storagetest.Export(c.store); err != nil {
				t.Error(err)
			}
		})
		var err error
		others.Go(func() {
			defer close(done)
			err = c.store.Purge(t.Context(), 0)
		})
		for i := 0; i < 10**purgeSeeds && !isClosed(done); i++ {
			c.saves(1, 40)
			if seed%4 == 2 && i == 2 {
				c.install(1, 40)
			}
		}
		others.Wait()
		c.must(errors.Join(err, syncNames(c.disk)))
		if left := c.found(dead); len(left) > 0 {
			t.Fatalf("seed %d: dead at entry %d, and left: %q", seed, through, left[:min(len(left), 5)])
		}
		c.reopen()
	}
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// A store in testdata, which a released version wrote, is converted on a real file system, and goes on.
func TestPurgeOfAnOldStore(t *testing.T) {
	dir := filepath.Join(scratch(t), "data")
	copyStore(t, "testdata/v2/killed", dir)
	s, l := reopened(t, dir)
	if s.Wiped() {
		t.Error("it needs no rewrite")
	}
	if err := s.Purge(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	want := save(t, s, l.next(3, 100))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"node.db.new", "node.db.mended-wal", "before-repair.part"} { // as a crash leaves them
		if err := os.WriteFile(filepath.Join(dir, name), []byte("rows"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, l = reopened(t, dir)
	defer s.Close()
	if left, _ := filepath.Glob(filepath.Join(dir, "*.[nmp]*")); !s.Wiped() || l.seq != want.Seq || len(left) > 0 {
		t.Errorf("needs no rewrite: %t; save %d, want %d; left: %q", s.Wiped(), l.seq, want.Seq, left)
	}
}

// On a full disk a save that deletes much writes no zeros. A purge then says what it lacks, gives back the free pages
// all the same, and succeeds when there is room.
func TestPurgeWithoutRoom(t *testing.T) {
	t.Parallel()
	c := newChurn(t, 2)
	c.saves(4, 0)
	c.reopen()
	full := c.size()
	c.store.Room(1<<20, 1<<20)
	c.saves(8, 100)
	c.store.Room(1<<20, 1<<20)
	if err := c.store.Purge(t.Context(), 0); err == nil || !strings.Contains(err.Error(), "KiB") {
		t.Errorf("without room: %v", err)
	}
	if c.size() >= full || c.disk.Bits("node.db.new") > 0 {
		t.Errorf("the database has %d bytes of %d, its copy %d", c.size(), full, c.disk.Bits("node.db.new")/8)
	}
	c.store.Room(1<<30, 1<<20)
	c.saves(1, 50)
	c.purge()
	c.reopen()
}

// A purge removes snapshots below its index, but one that is being sent only when its reader has given up.
func TestPurgeEmptiesTheStage(t *testing.T) {
	t.Parallel()
	c := newChurn(t, 3)
	c.saves(1, 0)
	held, err := storagetest.Export(c.twin)
	c.must(err)
	spool, err := c.store.Export()
	c.must(err)
	c.saves(1, 100)
	_, err = c.store.Stage(held.Of, 0, held.Data[:len(held.Data)/2])
	c.must(errors.Join(err, c.store.Purge(t.Context(), held.Of.Mark.Index)))
	if n := len(c.disk.Files()); c.disk.Bits("stage/out-1") == 0 || n != 6 {
		t.Fatalf("a snapshot at the index is gone: %q", slices.Collect(maps.Keys(c.disk.Files())))
	}
	if err := c.store.Purge(t.Context(), c.applied); err == nil || !strings.Contains(err.Error(), "still being sent") {
		t.Errorf("beside a snapshot that is being sent: %v", err)
	}
	_, err = spool.Load(0, 10)
	c.must(err)
	sqlite.Abandon(spool)
	c.purge()
	c.must(spool.Close())
}

// A purge begins no copy of a WAL that is all copied. A save could begin that WAL anew beside it, with a head that
// nobody keeps, and a power cut would then look like damage.
func TestPurgeCopiesNoCopiedWAL(t *testing.T) {
	t.Parallel()
	_, s, l := onPlatter(t)
	defer s.Close()
	save(t, s, l.next(1, 10))
	before := s.LastCopy()
	if err := errors.Join(s.CopyWAL(), s.Purge(t.Context(), 0)); err != nil || s.LastCopy() != before {
		t.Errorf("a copy has begun: %t; %v", s.LastCopy() != before, err)
	}
}

// Beside another process that reads, a purge says so, and makes no draft in vain.
func TestPurgeBesideAnotherReader(t *testing.T) {
	t.Parallel()
	p, s, l := onPlatter(t)
	defer s.Close()
	save(t, s, l.next(1, 10))
	s.Unwipe()
	if err := s.ReadingElsewhere(func() {
		p.Fail(platter.Failure{}) // counts anew
		if err := s.Purge(t.Context(), 0); err == nil || !strings.Contains(err.Error(), "another process") {
			t.Errorf("got %v", err)
		}
		if n := p.Done(platter.Writing); n > 15 {
			t.Errorf("%d writes, more than the WAL takes", n)
		}
	}); err != nil {
		t.Fatal(err)
	}
	if err := s.Purge(t.Context(), 0); err != nil || !s.Wiped() {
		t.Errorf("afterwards: rewritten: %t; %v", s.Wiped(), err)
	}
}

// A purge waits for a long reader until its context ends or the store is closed.
func TestPurgeEnds(t *testing.T) {
	t.Parallel()
	c := newChurn(t, 4)
	c.saves(1, 0)
	c.store.Unwipe()
	ctx, cancel := context.WithCancel(t.Context())
	purged := make(chan error, 1)
	begin := func(ctx context.Context) {
		go func() { purged <- c.store.Purge(ctx, 0) }()
		for !c.store.Rewrites() {
			runtime.Gosched()
		}
	}
	closed := make(chan error, 1)
	c.must(c.store.Reading(func() error {
		begin(ctx)
		cancel()
		if err := <-purged; !errors.Is(err, context.Canceled) || c.store.Rewrites() {
			t.Errorf("cancelled: %v; saves still note their changes: %t", err, c.store.Rewrites())
		}
		c.saves(1, 0)
		begin(t.Context())
		go func() { closed <- c.store.Close() }()
		if err := <-purged; err == nil {
			t.Error("the purge succeeded beside a reader")
		}
		return nil
	}))
	c.must(<-closed)
}

// Condemned rows are not purged, and the copy that their repair sets aside stays.
func TestPurgeKeepsWhatRepairNeeds(t *testing.T) {
	t.Parallel()
	c := newChurn(t, 5)
	c.saves(2, 0)
	c.seq++
	save(t, c.store, store.Save{Seq: c.seq, Condemn: true})
	save(t, c.twin, store.Save{Seq: c.seq})
	if err := c.store.Purge(t.Context(), 0); err == nil || !strings.Contains(err.Error(), "corrupt") {
		t.Errorf("of condemned rows: %v", err)
	}
	c.install(2, 100)
	c.must(c.store.Purge(t.Context(), c.applied))
	left := c.found(c.dead)
	if len(left) == 0 || slices.ContainsFunc(left, func(s string) bool { return !strings.Contains(s, sqlite.Aside) }) {
		t.Errorf("dead texts belong into the copy, and nowhere else: %q", left[:min(len(left), 5)])
	}
}

// Damage to the pointer map is found at a start: a purge would move pages by it.
func TestDamagedPointerMapIsFound(t *testing.T) {
	t.Parallel()
	c := newChurn(t, 6)
	c.saves(2, 0)
	c.must(c.store.Purge(t.Context(), 0))
	for range 5 {
		p := c.disk.Rotten("node.db", 8*(4096+c.random.IntN(5*(c.size()/4096-2))))
		s, err := openOn(p)
		if err == nil {
			s.Close()
		}
		wantDamage(t, err, "ptr map")
		p.Kill()
	}
}
