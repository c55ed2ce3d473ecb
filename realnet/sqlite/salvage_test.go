package sqlite_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/internal/testing/tier"
	"parley/realnet/sqlite"
)

// Whatever bit of a store rots, closed or killed, and whatever block of it cannot be read, all that is sound is had
// from it but what was in that place, and nothing else. Every table that lost a row is reported as incomplete.
func TestWhatIsLeftOfADamagedStore(t *testing.T) {
	tier.Nightly(t, "sweeps")
	tier.Again(t, "race")
	t.Parallel()
	tr := truthOf(t, 12, func(_ int, l *life) store.Save { return l.next(3, 2000) })
	want := map[string]bool{}
	stored := map[*row.Table]int{}
	last := tr.states[7]
	err := store.ReadSnapshot(last.snap.Of, last.snap.Load, tables, func(r row.Row) error {
		want[string(r.Append([]byte(r.Table.Name)))] = true
		stored[r.Table]++
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	look := func(what string, p *platter.Platter, most int) {
		t.Helper()
		left, err := sqlite.RemainsOn(p, tables)
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		missing := len(want) + len(last.rec.Raft.Entries) - len(left.Rows) - len(left.Entries)
		if missing > most || (missing > 0 && len(left.Damage) == 0) {
			t.Errorf("%s: %d rows and entries are missing, and said is %q", what, missing, left.Damage)
		}
		lost := maps.Clone(stored)
		for _, r := range left.Rows {
			lost[r.Table]--
			if !want[string(r.Append([]byte(r.Table.Name)))] {
				t.Errorf("%s: %s %v is not what was saved", what, r.Table.Name, r.Values[0])
			}
		}
		// If the last transaction is lost as a whole, the rows are complete for an earlier log position.
		isEarlier := left.Known && left.Recover.Raft.Applied < last.rec.Raft.Applied
		for table, n := range lost {
			if n > 0 && !isEarlier && !slices.Contains(left.Incomplete, table) {
				t.Errorf("%s: %s has lost %d rows, but counts as complete", what, table.Name, n)
			}
		}
		if most == 0 && len(left.Incomplete) > 0 {
			t.Errorf("%s: %d tables count as incomplete", what, len(left.Incomplete))
		}
	}
	for _, killed := range []bool{false, true} {
		p := rotting(t, &truth{saves: tr.saves[:7], states: tr.states[:8]}, killed)
		look("sound", p.Copy(), 0)
		p.Fail(platter.Failure{})
		look("sound", p, 0)
		for nth := 6; nth <= p.Done(platter.Reading); nth++ {
			q := p.Copy()
			q.Fail(platter.Failure{Kind: platter.Reading, Nth: nth})
			look(fmt.Sprintf("killed %t, read %d fails", killed, nth), q, 100)
			q.Kill()
		}
		for bit := 8 * 100; bit < p.Bits("node.db"); bit += 8*97 + 1 {
			q := p.Rotten("node.db", bit)
			look(fmt.Sprintf("killed %t, bit %d", killed, bit), q, 100)
			q.Kill()
		}
		for bit := 8 * 56; bit < p.Bits("node.db-wal"); bit += 8*997 + 1 {
			q := p.Rotten("node.db-wal", bit)
			look(fmt.Sprintf("killed %t, bit %d of the WAL", killed, bit), q, 100)
			q.Kill()
		}
		// in the WAL's head, and in the salts of its frames
		for _, at := range []int{1, 9, 17, 25, 32 + 9, 32 + 4120 + 9} {
			if 8*at < p.Bits("node.db-wal") {
				q := p.Rotten("node.db-wal", 8*at)
				look(fmt.Sprintf("killed %t, byte %d of the WAL", killed, at), q, 0)
				q.Kill()
			}
		}
	}
}

// A repair that makes a new database takes all sound rows along, though they are condemned: there may be
// no copy of them.
func TestARepairKeepsSoundRows(t *testing.T) {
	dir := closed(t)
	before, err := sqlite.ReadRemains(dir, tables)
	if err != nil {
		t.Fatal(err)
	}
	tear(t, filepath.Join(dir, "node.db"))
	s, rec := mending(t, dir)
	if err := s.Close(); err != nil || !rec.Condemned {
		t.Fatalf("condemned: %t, %v", rec.Condemned, err)
	}
	if err := os.RemoveAll(filepath.Join(dir, sqlite.Aside)); err != nil {
		t.Fatal(err)
	}
	left, err := sqlite.ReadRemains(dir, tables)
	if err != nil {
		t.Fatal(err)
	}
	if len(left.Rows) != len(before.Rows) || len(left.Entries) != len(before.Entries) || !left.Known {
		t.Errorf("%d rows and %d entries are left of %d and %d",
			len(left.Rows), len(left.Entries), len(before.Rows), len(before.Entries))
	}
}
