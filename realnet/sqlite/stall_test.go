package sqlite_test

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/replica/storagetest"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/realnet/sqlite"
)

// stallFor has each operation of a kind take a minute.
func stallFor(p *platter.Platter, stalled platter.Kind) {
	p.SetHook(func(kind platter.Kind) error {
		if kind == stalled {
			time.Sleep(time.Minute)
		}
		return nil
	})
}

func readMessages(s *sqlite.Store) error {
	_, err := s.Rows([]row.Range{{Table: messages, To: 1 << 40}})
	return err
}

// Virtual time moves while the disk stalls and others wait for the store's locks. With a sync.Mutex in place of any of
// them, this test hangs.
func TestStalledDiskInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, s, l := onPlatter(t)
		var all sync.WaitGroup
		// start returns when do has ended or waits.
		start := func(what string, do func() error) {
			all.Go(func() {
				if err := do(); err != nil {
					t.Errorf("%s: %v", what, err)
				}
			})
			synctest.Wait()
		}
		saveNext := func() error {
			_, err := s.Save(l.next(2, 300))
			return err
		}
		purge := func() error { return s.Purge(t.Context(), 0) }
		read := func() error { return readMessages(s) }

		stallFor(p, platter.Syncing)
		start("save", saveNext)
		start("purge behind a save", purge)
		start("purge behind a purge", purge)
		all.Go(func() { // some reads come while a purge empties the WAL, and keeps readers out
			for range 20 {
				time.Sleep(30 * time.Second)
				if err := read(); err != nil {
					t.Errorf("read: %v", err)
				}
			}
		})
		all.Wait()

		stallFor(p, platter.SyncingDir)
		export := func() error {
			_, err := storagetest.Export(s)
			return err
		}
		start("first export", export)
		start("purge of the stage", purge)
		start("export behind a purge", export)
		start("stage behind a purge", func() error {
			_, err := s.Stage(store.Snapshot{Size: 1 << 20}, 0, nil)
			return err
		})
		all.Wait()

		stallFor(p, platter.Syncing)
		begun := time.Now()
		start("last save", saveNext)
		start("close behind a save", s.Close)
		all.Wait()
		if took := time.Since(begun); took < time.Minute {
			t.Errorf("the save took %v on a disk that stalls for a minute", took)
		}
	})
}

// A process is killed while its save stalls. The next one opens the store at once and has all acknowledged saves. The
// killed one then wakes up, and neither succeeds in anything nor changes a byte.
func TestKillDuringStalledSave(t *testing.T) {
	tr := truthOf(t, 6, func(_ int, l *life) store.Save { return l.next(2, 300) })
	for seed := range uint64(16) {
		synctest.Test(t, func(t *testing.T) {
			p := newPlatter(t)
			killed := p.Process(sqlite.PlatterDir)
			old, _ := mendAndRecover(t, killed, sqlite.PlatterDir, tr)
			for _, v := range tr.saves[:4] {
				save(t, old, v)
			}
			if err := readMessages(old); err != nil { // fills a reader's cache
				t.Fatal(err)
			}
			stallFor(p, []platter.Kind{platter.Syncing, platter.Writing}[seed%2])
			stalled := make(chan error)
			go func() { stalled <- tr.save(old, tr.saves[4]) }()
			synctest.Wait()
			p.SetHook(nil)
			if seed < 4 {
				p.Kill()
			} else {
				p.CutPower(rand.New(rand.NewPCG(seed, 1)))
			}

			dir := []string{sqlite.PlatterDir, "/another/path"}[seed/2%2]
			next, seq := mendAndRecover(t, p.Process(dir), dir, tr)
			if seq != 4 && seq != 5 {
				t.Fatalf("seed %d: recovered save %d, want 4 or 5", seed, seq)
			}
			save(t, next, tr.saves[seq])
			before := p.Files()

			_, reopened := sqlite.MendOn(killed, sqlite.PlatterDir, identity, tables)
			read := readMessages(old)
			saved := <-stalled
			if reopened == nil || read == nil || saved == nil {
				t.Errorf("seed %d: the killed process opened: %v, read: %v, saved: %v", seed, reopened, read, saved)
			}
			_ = old.Close() // it reports the failed save
			if !maps.EqualFunc(before, p.Files(), bytes.Equal) {
				t.Errorf("seed %d: the killed process changed a file", seed)
			}
			_, err := openOn(p)
			var refused *sqlite.Refused
			if !errors.As(err, &refused) || refused.Reason != sqlite.InUse {
				t.Errorf("seed %d: the killed process released the lock of the next: %v", seed, err)
			}
			if err := errors.Join(readMessages(next), next.Close()); err != nil {
				t.Errorf("seed %d: %v", seed, err)
			}
		})
	}
}

// mendAndRecover opens a store, checks that it holds a state of tr, and returns the number of its last save.
func mendAndRecover(t *testing.T, d *platter.Process, dir string, tr *truth) (*sqlite.Store, uint64) {
	t.Helper()
	s, err := sqlite.MendOn(d, dir, identity, tables)
	if err != nil {
		t.Fatal(err)
	}
	got, err := contentOf(s)
	if err != nil {
		t.Fatal(err)
	}
	if what := got.differs(tr.states[got.rec.Seq]); what != "" {
		t.Fatal(what)
	}
	return s, got.rec.Seq
}

// A real store goes on on a platter, fails when that is full or gives EIO, and is a real store again afterwards.
func TestStoreMovesToAPlatterAndBack(t *testing.T) {
	tr := truthOf(t, 4, func(_ int, l *life) store.Save { return l.next(2, 300) })
	dir := filepath.Join(t.TempDir(), "data")
	if err := sqlite.Init(dir, identity, birth.Genesis, tables); err != nil {
		t.Fatal(err)
	}
	p, err := platter.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Kill()
	for _, fault := range []struct {
		begin func()
		want  store.Ending
	}{
		{func() { p.SetFree(0) }, store.AwaitRoom},
		{func() { p.SetHook(func(platter.Kind) error { return syscall.EIO }) }, store.TryAgain},
	} {
		s, seq := mendAndRecover(t, p.Process(dir), dir, tr)
		save(t, s, tr.saves[seq])
		fault.begin()
		_, err := s.Save(tr.saves[seq+1])
		if store.EndingOf(err) != fault.want {
			t.Errorf("ending %d, want %d: %v", store.EndingOf(err), fault.want, err)
		}
		p.Kill()
		_ = s.Close() // it reports the failed save
		p.SetFree(platter.Capacity)
		p.SetHook(nil)
	}
	if err := p.CopyTo(dir); err != nil {
		t.Fatal(err)
	}
	s, err := sqlite.Open(dir, identity, tables)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	got, err := contentOf(s)
	if err != nil {
		t.Fatal(err)
	}
	if what := got.differs(tr.states[2]); what != "" {
		t.Error(what)
	}
}
