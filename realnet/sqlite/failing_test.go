package sqlite_test

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"

	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/internal/testing/tier"
	"parley/realnet/sqlite"
)

// Every operation of a store's life fails, its start included: once, for a stretch, or from then on for ever, for
// each reason that the system may give. A failed write may be done by half, and what a failed sync should have kept
// stays visible without being kept. The store says
// so or has not noticed, does nothing more once it noticed, and has every acknowledged save
// afterwards: when it is started again, when it goes on and then loses power, and when it loses power
// at once.
func TestFailingDisk(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	tr := truthOf(t, 14, func(step int, l *life) store.Save { return l.next(1+step%3, 300) })
	base := platter.New()
	t.Cleanup(base.Kill)
	used := used{t: t, tr: tr}
	used.first(base)
	healthy := base.Copy()
	used.again(healthy)
	runs, noticed := 0, 0
	for _, kind := range platter.Kinds {
		ops := healthy.Done(kind)
		if ops == 0 && kind != platter.Renaming {
			t.Errorf("no %s ever happens", kind)
		}
		for nth := 1; nth <= ops; nth++ {
			ways := failures[kind]
			if ops > 100 && nth%*everyNth != 0 {
				continue
			}
			if ops > 100 && *crashesEach == 1 { // one after the other: neighbours are alike
				ways = ways[nth%len(ways):][:1]
			}
			for _, f := range ways {
				f.Kind, f.Nth = kind, nth
				runs++
				if used.failing(base.Copy(), f) {
					noticed++
				}
			}
		}
	}
	t.Logf("%d failures, %d noticed, %d disks looked at afterwards", runs, noticed, used.disks)
}

// Each sync fails while a snapshot is installed, and no acknowledged save is lost.
func TestFailingSyncDuringInstall(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	used := used{t: t, tr: truthOf(t, 14, func(step int, l *life) store.Save {
		if step == 5 {
			return l.install(t, birth)
		}
		return l.next(1, 300)
	})}
	base := platter.New()
	t.Cleanup(base.Kill)
	used.first(base)
	healthy := base.Copy()
	used.again(healthy)
	noticed := false
	for nth := range healthy.Done(platter.Syncing) {
		noticed = used.failing(base.Copy(), platter.Failure{Kind: platter.Syncing, Nth: nth + 1}) || noticed
	}
	if !noticed {
		t.Error("the store noticed no failed sync")
	}
}

// Every operation of a purge fails, of one that rewrites the database and of one that does not. No save is lost, and a store
// that goes on after a failed purge keeps what it acknowledges.
func TestFailingDiskDuringPurge(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "sweeps")
	t.Parallel()
	used := used{t: t, purges: true, tr: truthOf(t, 14, func(step int, l *life) store.Save { return l.next(1, 3000) })}
	base := platter.New()
	t.Cleanup(base.Kill)
	used.first(base)
	healthy := base.Copy()
	used.again(healthy)
	runs, noticed := 0, 0
	for _, kind := range platter.Kinds {
		for nth := used.beforePurge[kind] + 1; nth <= healthy.Done(kind); nth++ {
			if runs++; runs%tier.Size(*everyNth**everyNth, 9) == 0 {
				f := failures[kind][nth%len(failures[kind])]
				if f.Kind, f.Nth = kind, nth; used.failing(base.Copy(), f) {
					noticed++
				}
			}
		}
	}
	if t.Logf("%d operations, %d failures noticed, %d disks looked at afterwards", runs, noticed, used.disks); noticed == 0 {
		t.Error("the store noticed no failure")
	}
}

// failures are the ways in which operations of a kind fail.
var failures = map[platter.Kind][]platter.Failure{
	platter.Reading:    {{}, {More: 20}, {Ever: true}, {Errno: syscall.ENOMEM}},
	platter.Writing:    {{}, {Half: true}, {Ever: true}, {Half: true, Errno: syscall.ENOSPC}, {Ever: true, Errno: syscall.EDQUOT}},
	platter.Truncating: {{}, {Ever: true}},
	platter.Syncing:    {{}, {Ever: true}, {Errno: syscall.ENOSPC}},
	platter.SyncingDir: {{}, {Ever: true}},
	platter.Opening:    {{}, {Ever: true}, {Ever: true, Errno: syscall.EMFILE}},
	platter.Looking:    {{}, {Ever: true}},
	platter.Removing:   {{}, {Ever: true}},
	platter.Renaming:   {{}, {Ever: true}},
	platter.Mapping:    {{Errno: syscall.ENOMEM}},
}

// used is the use of a store while its disk fails.
type used struct {
	t     testing.TB
	tr    *truth
	note  platter.Note
	disks int

	purges      bool                 // after the saves 9 and 10
	beforePurge map[platter.Kind]int // operations before the first purge on a healthy disk
}

// purge purges s, and the second time has it rewritten. Only a disk that fails may keep it from that.
func (u *used) purge(p *platter.Platter, s *sqlite.Store, rewrite bool) {
	if u.beforePurge == nil {
		u.beforePurge = map[platter.Kind]int{}
		for _, kind := range platter.Kinds {
			u.beforePurge[kind] = p.Done(kind)
		}
	}
	if rewrite {
		s.Unwipe()
	}
	if err := s.Purge(u.t.Context(), 0); err != nil && !p.Failing() {
		u.t.Errorf("purge: %v", err)
	}
}

// first makes the store, and leaves some saves in its WAL.
func (u *used) first(p *platter.Platter) {
	if err := sqlite.InitOn(p, identity, birth.Genesis, tables); err != nil {
		u.t.Fatal(err)
	}
	if _, err := u.run(p, 5, false); err != nil {
		u.t.Fatal(err)
	}
	p.Kill()
}

// again opens it, goes on saving, with checkpoints and a reader, and closes it.
func (u *used) again(p *platter.Platter) {
	p.Fail(platter.Failure{})
	if _, err := u.run(p, 12, true); err != nil {
		u.t.Fatal(err)
	}
}

// run saves until so many are saved. It notes what was begun and acknowledged, and demands that after
// an error nothing works.
func (u *used) run(p *platter.Platter, until int, end bool) (*sqlite.Store, error) {
	s, err := mendOn(p) // as a server does
	if err != nil {
		return nil, err
	}
	defer func() {
		if !end {
			p.Kill()
		}
		if closed := s.Close(); err == nil && end {
			err = closed
		}
	}()
	s.SetWALLimit(40_000)
	rec, err := s.Recover()
	if err != nil {
		return nil, err
	}
	if u.note.Boot = rec.Boot; rec.Verdict != sqlite.Clean {
		u.t.Errorf("called damaged: %v, %s", rec.Verdict, rec.Why)
	}
	for next := int(rec.Seq); next < until; next++ {
		u.note.Begun = uint64(next + 1)
		if err := u.tr.save(s, u.tr.saves[next]); err != nil {
			if _, again := s.Save(u.tr.saves[next]); again == nil {
				u.t.Errorf("saved after %v", err)
			}
			return s, err
		}
		u.note.Acked = uint64(next + 1)
		if u.purges && (next == 8 || next == 9) {
			u.purge(p, s, next == 9)
		}
		if _, err := s.Rows([]row.Range{{Table: messages, To: 1 << 40}}); err != nil {
			return s, err
		}
	}
	return s, nil
}

// failing uses the store on a disk that fails, and looks at what is left. It says whether the store
// noticed.
func (u *used) failing(p *platter.Platter, f platter.Failure) bool {
	defer p.Kill()
	u.note = platter.Note{Made: true, Acked: 5, Begun: 5, Boot: 1}
	p.Fail(f)
	_, err := u.run(p, 12, true)
	if want := endingOf(f); err != nil && store.EndingOf(err) != want {
		u.t.Errorf("%+v: ending %d, want %d: %v", f, store.EndingOf(err), want, err)
	}
	p.Kill()
	p.Fail(platter.Failure{})
	partial := platter.Prefix + platter.Loss(f.Nth)%(platter.Losses-platter.Prefix)
	for _, loss := range []platter.Loss{platter.Nothing, platter.Everything, partial} {
		u.look(p.Crash(loss, rand.New(rand.NewPCG(uint64(f.Nth), 1))), f, fmt.Sprintf("lost power, %v kept", loss))
	}
	u.look(p.Copy(), f, "started again")
	// Started again on what the cache shows, it goes on; then power fails.
	before := u.note
	if _, err := u.run(p, min(int(before.Begun)+1, 14), false); err != nil {
		u.t.Errorf("%+v: started again: %v", f, err)
	}
	u.look(p.Crash(platter.Nothing, rand.New(rand.NewPCG(1, 1))), f, "started again, went on, lost power")
	return err != nil
}

// endingOf is what a server must do after a failure that its store noticed.
func endingOf(f platter.Failure) store.Ending {
	if f.Errno == 0 {
		return store.TryAgain
	}
	return store.AwaitRoom
}

// look opens what is left and compares it with what may be there.
func (u *used) look(p *platter.Platter, f platter.Failure, after string) {
	defer p.Kill()
	u.disks++
	s, err := openOn(p)
	if err != nil {
		u.t.Errorf("%+v, %s: %v", f, after, err)
		return
	}
	defer s.Close()
	defer p.Kill()
	got, err := contentOf(s)
	switch seq := got.rec.Seq; {
	case err != nil:
		u.t.Errorf("%+v, %s: %v", f, after, err)
	case seq < u.note.Acked || seq > u.note.Begun || got.rec.Boot <= u.note.Boot:
		u.t.Errorf("%+v, %s: save %d, boot %d, noted was %+v", f, after, seq, got.rec.Boot, u.note)
	default:
		if what := got.differs(u.tr.states[seq]); what != "" {
			u.t.Errorf("%+v, %s: %s", f, after, what)
		}
	}
	if p.Bits("SUSPECT") > 0 {
		u.t.Errorf("%+v, %s: the store is still suspect", f, after)
	}
}
