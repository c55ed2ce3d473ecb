package sqlite_test

import (
	"fmt"
	"testing"

	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/realnet/sqlite"
)

// A commit writes its frames with few calls. If its pages do not fit SQLite's cache, some are written twice, and SQLite
// reads the frames back to mend their checksums. Either way all is there after a crash.
func TestCommitJoinsWrites(t *testing.T) {
	tr := truthOf(t, 6, func(_ int, l *life) store.Save { return l.next(40, 900) })
	const roomy = 1000
	for _, pages := range []int{roomy, 5, 10, 20, 30} {
		p := platter.New()
		defer p.Kill()
		if err := sqlite.InitOn(p, identity, birth.Genesis, tables); err != nil {
			t.Fatal(err)
		}
		s, err := openOn(p)
		if err == nil {
			_, err = s.Recover()
		}
		if err == nil {
			err = s.Exec(fmt.Sprint("PRAGMA cache_size=", pages))
		}
		if err != nil {
			t.Fatal(err)
		}
		before := p.Done(platter.Writing)
		for _, v := range tr.saves {
			save(t, s, v)
		}
		if writes := p.Done(platter.Writing) - before; pages == roomy && writes > 4*len(tr.saves) {
			t.Errorf("%d saves took %d writes", len(tr.saves), writes)
		}
		p.Kill()
		s.Close()

		if s, err = openOn(p); err != nil {
			t.Fatalf("a cache of %d pages: %v", pages, err)
		}
		got, err := contentOf(s)
		if what := got.differs(tr.states[len(tr.saves)]); err != nil || what != "" {
			t.Errorf("a cache of %d pages: %s, %v", pages, what, err)
		}
		s.Close()
	}
}
