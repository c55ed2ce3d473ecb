package disk

import (
	"errors"
	"slices"
	"sync"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica/storagetest"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/plan"
)

// The simulated disk passes the contract tests for stores.
func TestTheDiskKeepsTheContract(t *testing.T) {
	storagetest.Run(t, diskFactory)
}

// shelf holds a simulated disk for the contract tests.
type shelf struct {
	storagetest.Birth
	disk *Disk
	open *opened
}

// opened is an open disk, which rejects every operation after a crash. A simulation uses one goroutine, but the
// contract tests also make calls during a Save, so it needs a mutex.
type opened struct {
	*Disk
	mu   sync.Mutex
	gone bool
}

func diskFactory(_ testing.TB, b storagetest.Birth) storagetest.Site {
	d := New(b.Chain, b.Genesis)
	d.Tables = b.Tables
	return &shelf{Birth: b, disk: d}
}

func (s *shelf) Open(cluster [16]byte, node raft.ID) (store.Store, error) {
	switch {
	case s.open != nil && !s.open.gone:
		return nil, errors.New("open: the disk is in use")
	case cluster != s.Cluster || node != s.Node:
		return nil, errors.New("open: the disk is of another node or cluster")
	}
	if err := s.disk.Reopen(); err != nil {
		return nil, err
	}
	s.open = &opened{Disk: s.disk}
	return s.open, nil
}

func (s *shelf) Crash() {
	if s.open != nil {
		s.open.gone = true
	}
}

var errGone = errors.New("the disk is closed")

func (o *opened) Save(s store.Save) (store.Saved, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.gone {
		return store.Saved{}, errGone
	}
	return o.Disk.Save(s)
}

func (o *opened) Rows(ranges []row.Range) (store.Rows, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.gone {
		return store.Rows{}, errGone
	}
	return o.Disk.Rows(ranges)
}

func (o *opened) Export() (store.Spool, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.gone {
		return nil, errGone
	}
	return o.Disk.Export()
}

func (o *opened) Stage(s store.Snapshot, offset uint64, piece []byte) (uint64, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.gone {
		return 0, errGone
	}
	return o.Disk.Stage(s, offset, piece)
}

func (o *opened) Close() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.gone = true
	return o.Disk.Close()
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
		d := New(chain, nil)
		d.OpensWithoutSync = c.hasty
		seq := uint64(0)
		last := raft.Mark{Chain: chain}
		next := func() store.Save {
			e := raft.Entry{Index: last.Index + 1, Term: 1}
			e.Chain = raft.ChainNext(last.Chain, &e)
			last = markOf(e)
			seq++
			return store.Save{Seq: seq, Hard: &raft.Hard{Term: 1}, Append: []raft.Entry{e}}
		}
		if _, err := d.Save(next()); err != nil {
			t.Fatal(err)
		}
		second := next()
		if err := d.Begin(&second); err != nil {
			t.Fatal(err)
		}
		if err := d.FailSync(true); err == nil || d.Last() != 2 || d.Durable().Last() != 1 {
			t.Fatalf("%s: %v, visible up to %d, durable up to %d", c.name, err, d.Last(), d.Durable().Last())
		}
		if c.open {
			if err := d.Reopen(); err != nil {
				t.Fatal(err)
			}
			if _, err := d.Save(next()); err != nil {
				t.Fatal(err)
			}
		}
		if lost := d.LosePower(); lost != (c.want == 1) || d.Last() != c.want {
			t.Errorf("%s: the log ends with %d, want %d; lost: %t", c.name, d.Last(), c.want, lost)
		}
	}
}

// A corrupt row survives a power cut and is detected, even if it was corrupted while a save was not synced yet.
func TestDamageOutlastsAPowerCut(t *testing.T) {
	chain := raft.Chain{'t'}
	for _, harm := range []func(*Disk, *plan.Roll) bool{LoseRow, Rots()[3].Spoil} {
		d := New(chain, store.Genesis(chat.DefaultSettings()))
		e := raft.Entry{Index: 1, Term: 1}
		e.Chain = raft.ChainNext(chain, &e)
		if err := d.Begin(&store.Save{Seq: 1, Hard: &raft.Hard{Term: 1}, Append: []raft.Entry{e}}); err != nil {
			t.Fatal(err)
		}
		_ = d.FailSync(true)
		if !harm(d, plan.Dice(7).Roll(0, 1)) {
			t.Fatal("there is nothing to damage")
		}
		d.LosePower()
		if rec, err := d.Recover(); rec.Verdict == store.Clean {
			t.Errorf("it is found clean: %v", err)
		}
	}
}

// Faults may corrupt only one of two rows that contain the same key. Other messages and tables are not exempt.
func TestCopyIsDamaged(t *testing.T) {
	rowOf := func(table string, seq int64) row.Row {
		tables := store.Catalogue()
		i := slices.IndexFunc(tables, func(t *row.Table) bool { return t.Name == table })
		return row.Row{Table: tables[i], Values: []row.Value{{Int: 4}, {Int: seq}}}
	}
	for _, c := range []struct {
		damaged, next row.Row
		want          bool
	}{
		{rowOf("edited", 3), rowOf("edit", 3), true},
		{rowOf("removal", 3), rowOf("edited", 3), true},
		{withAlteredColumn(rowOf("activity_key", 3), 0), rowOf("activity", 3), true},
		{rowOf("edited", 3), rowOf("edit", 2), false},
		{rowOf("edited", 3), rowOf("activity", 3), false},
	} {
		var d Disk
		d.AddScar(Scar{Row: c.damaged, Gone: true})
		if d.IsRedundantRowCorrupt(c.next) != c.want {
			t.Errorf("%v after %v: want %t", c.next, c.damaged, c.want)
		}
	}
}
