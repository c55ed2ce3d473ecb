package sqlite_test

import (
	"flag"
	"math/rand/v2"
	"testing"

	"parley/internal/testing/tier"
)

var pageFlips = flag.Int("flips", 150, "TestPagesAreReadAsSQLiteDoes flips so many bits, one at a time")

// Whatever bit flips in a store of many pages, what is taken for good when read from the pages is good for SQLite,
// too; and what nothing has happened to is. There are trees of three levels, rows longer than a page, and free pages.
func TestPagesAreReadAsSQLiteDoes(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	p, s, l := onPlatter(t)
	for i := range 24 {
		body := 20
		if i == 12 {
			body = 9000
		}
		save(t, s, l.next(50, body))
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	found, r := 0, rand.New(rand.NewPCG(1, 2))
	for i := range *pageFlips {
		q := p.Rotten("node.db", r.IntN(p.Bits("node.db")))
		if i == 0 {
			q = p
		}
		s, err := openOn(q)
		if err != nil {
			found++
			continue
		}
		fromPages, bySQLite := s.BothWays()
		if fromPages && bySQLite != nil || i == 0 && !fromPages {
			t.Errorf("flip %d: good when read from the pages: %t, by SQLite: %v", i, fromPages, bySQLite)
		}
		_ = s.Close()
		if i > 0 {
			q.Kill()
		}
	}
	t.Logf("%d of %d flips were found", found, *pageFlips-1)
}
