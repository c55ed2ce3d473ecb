package sqlite_test

import (
	"errors"
	"testing"

	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/internal/testing/tier"
	"parley/realnet/sqlite"
)

// Reads fail while a sound store is opened, once, for a while or from then on. SQLite calls that damage. Nothing
// follows from it: the store opens whole, or says that the disk does not answer, and opens whole when it does.
func TestReadErrorsAtStartAreNoDamage(t *testing.T) {
	tier.Slow(t)
	tr := truthOf(t, 7, func(_ int, l *life) store.Save { return l.next(2, 20) })
	want := tr.states[len(tr.states)-1]
	base := rotting(t, tr, true)
	healthy := base.Copy()
	defer healthy.Kill()
	healthy.Fail(platter.Failure{})
	if err := asItWas(healthy, want); err != nil {
		t.Fatal(err)
	}
	failed := 0
	for _, f := range []platter.Failure{{}, {More: 7}, {Ever: true}} {
		for nth := 1; nth <= healthy.Done(platter.Reading); nth++ {
			p := base.Copy()
			f.Kind = platter.Reading
			f.Nth = nth
			p.Fail(f)
			err := asItWas(p, want)
			if err != nil {
				failed++
				if store.EndingOf(err) != store.TryAgain && !errors.As(err, new(*store.BadStage)) {
					t.Errorf("%+v: %v", f, err)
				}
				p.Kill()
				p.Fail(platter.Failure{})
				err = asItWas(p, want)
			}
			if err != nil {
				t.Errorf("%+v is over; then %v", f, err)
			}
			p.Kill()
		}
	}
	if failed == 0 {
		t.Error("no read that fails is noticed")
	}
}

// asItWas opens a store to be mended, and says in what it is not want.
func asItWas(p *platter.Platter, want content) error {
	s, err := mendOn(p)
	if err != nil {
		return err
	}
	defer s.Close()
	got, err := contentOf(s)
	if err == nil && (got.rec.Verdict != sqlite.Clean || got.differs(want) != "") {
		return &sqlite.Refused{Text: got.rec.Verdict.String() + ": " + got.rec.Why + got.differs(want)}
	}
	return err
}
