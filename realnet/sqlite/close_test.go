package sqlite_test

import (
	"errors"
	"math/rand/v2"
	"testing"

	"parley/core/store"
	"parley/internal/testing/platter"
)

// An orderly end does nothing to the data that a crash would not do. Each sync fails once, while the WAL is copied in
// parts, beside a reader; then the store is closed, the names in its directory are synced, as file systems do by
// themselves, and power fails. What was acknowledged is there.
func TestFailedSyncThenClose(t *testing.T) {
	t.Parallel()
	tr := truthOf(t, 14, func(step int, l *life) store.Save { return l.next(1+step%3, 300) })
	base := newPlatter(t)
	healthy := base.Copy()
	defer healthy.Kill()
	if acked, err := closedInOrder(healthy, tr, 0); err != nil || acked != len(tr.saves) {
		t.Fatal(acked, err)
	}
	syncs := healthy.Done(platter.Syncing)
	if syncs < len(tr.saves) {
		t.Fatalf("%d syncs in %d saves", syncs, len(tr.saves))
	}
	noticed := 0
	for nth := 1; nth <= syncs; nth++ {
		p := base.Copy()
		acked, err := closedInOrder(p, tr, nth)
		if err != nil {
			noticed++
		}
		after := p.Crash(platter.Nothing, rand.New(rand.NewPCG(1, 1)))
		s, err := openOn(after)
		if err != nil {
			t.Errorf("sync %d failed, %d saves were acknowledged: %v", nth, acked, err)
			continue
		}
		got, err := contentOf(s)
		if err != nil || int(got.rec.Seq) < acked {
			t.Errorf("sync %d failed, %d saves were acknowledged, %d are there, %v", nth, acked, got.rec.Seq, err)
		} else if what := got.differs(tr.states[got.rec.Seq]); what != "" {
			t.Errorf("sync %d failed: %s", nth, what)
		}
		_ = s.Close()
		after.Kill()
		p.Kill()
	}
	t.Logf("%d syncs failed, %d were noticed", syncs, noticed)
}

// closedInOrder uses a store until a save fails or none is left, and closes it. One sync after its start
// fails; 0: none.
func closedInOrder(p *platter.Platter, tr *truth, nth int) (acked int, err error) {
	s, err := openOn(p)
	if err != nil {
		return 0, err
	}
	if _, err = s.Recover(); err != nil {
		return 0, err
	}
	p.Fail(platter.Failure{Kind: platter.Syncing, Nth: nth})
	saves := func(until int) (err error) {
		for err == nil && acked < until {
			if err = tr.save(s, tr.saves[acked]); err == nil {
				acked++
			}
		}
		return err
	}
	err = saves(4)
	if err == nil {
		err = s.Reading(func() error {
			err := saves(8)
			s.CopyBeside()
			return errors.Join(err, saves(9))
		})
	}
	if err == nil {
		s.CopyBeside()
		err = saves(len(tr.saves))
	}
	err = errors.Join(err, s.Close())
	p.Kill()
	return acked, errors.Join(err, syncNames(p))
}
