package sqlite_test

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet/sqlite"
)

// The scrubber comes by everything in pieces, and finds what has changed behind the store's back, however
// the pieces fall, and also what is missing altogether.
func TestScrub(t *testing.T) {
	tier.Slow(t)
	for _, c := range damages {
		if c.verdict == sqlite.LostTail {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			dir := closed(t)
			s, _ := reopened(t, dir)
			defer s.Close()
			round := func(n int) (verdict sqlite.Verdict) {
				for range 3000/n + 30 {
					found, err := s.Scrub(n)
					if err != nil {
						t.Fatal(err)
					}
					verdict = max(verdict, found.Verdict)
				}
				return verdict
			}
			if v := round(50); v != sqlite.Clean {
				t.Fatalf("before the damage it found %v", v)
			}
			raw(t, dir, c.sql)
			for _, n := range []int{7, 50, 10_000} {
				if v := round(n); v != c.verdict {
					t.Errorf("in pieces of %d it found %v, want %v", n, v, c.verdict)
				}
			}
		})
	}
}

// A log that cannot even be counted is damaged up to its end.
func TestALogThatCannotBeCounted(t *testing.T) {
	dir := closed(t)
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "node.db"))
	if err != nil {
		t.Fatal(err)
	}
	var root int64
	if err := errors.Join(db.QueryRow("SELECT rootpage FROM sqlite_schema WHERE name = 'log'").Scan(&root), db.Close()); err != nil {
		t.Fatal(err)
	}
	s, rec := openedAgain(t, dir)
	defer s.Close()
	for range 1 + len(tables) {
		if found, err := s.Scrub(10_000); err != nil || found.Verdict != sqlite.Clean {
			t.Fatal(found, err)
		}
	}
	f, err := os.OpenFile(filepath.Join(dir, "node.db"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{0}, (root-1)*4096); err != nil {
		t.Fatal(err)
	}
	last := rec.Raft.Entries[len(rec.Raft.Entries)-1].Index
	if found, err := s.Scrub(10_000); err != nil || found.Verdict != sqlite.EntryDamaged || found.Entry != last {
		t.Errorf("found %+v, %v, want damage up to entry %d", found, err, last)
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
}

// The log has been cut behind the scrubber's back, and begins with a damaged entry: that is where the damage is.
func TestDamageBehindACutLog(t *testing.T) {
	dir := closed(t)
	s, rec := openedAgain(t, dir)
	defer s.Close()
	if found, err := s.Scrub(2); err != nil || found.Verdict != sqlite.Clean {
		t.Fatal(found, err)
	}
	to := rec.Raft.Entries[len(rec.Raft.Entries)/2].Index
	if _, err := s.Save(store.Save{Seq: rec.Seq + 1, Compact: to}); err != nil {
		t.Fatal(err)
	}
	raw(t, dir, fmt.Sprintf("UPDATE log SET data = x'00' WHERE idx = %d", to+1))
	if found, err := s.Scrub(2); err != nil || found.Verdict != sqlite.EntryDamaged || found.Entry <= to {
		t.Errorf("found %+v, %v, want damage behind entry %d", found, err, to)
	}
}

func openedAgain(t *testing.T, dir string) (*sqlite.Store, store.Recovered) {
	t.Helper()
	s, err := sqlite.Open(dir, identity, tables)
	if err != nil {
		t.Fatal(err)
	}
	rec, err := s.Recover()
	if err != nil {
		t.Fatal(err)
	}
	return s, rec
}

// Who closes a store does not wait until all of it is counted.
func TestCountingEndsWithTheStore(t *testing.T) {
	s, l := opened(t, filepath.Join(scratch(t), "data"))
	for range 4 {
		save(t, s, l.next(500, 10))
	}
	if counted, closed := s.CountWhileClosing(); counted == nil || closed != nil {
		t.Errorf("counted: %v, closed: %v", counted, closed)
	}
}
