package sqlite_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/replica/storagetest"
	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/internal/testing/tier"
	"parley/realnet/sqlite"
)

// A damaged store is copied, as it was, before it is repaired. The copy stays over restarts and further damage, until a
// majority is known to hold everything.
func TestADamagedStoreIsSetAside(t *testing.T) {
	tier.Slow(t)
	for _, c := range damages {
		if c.verdict == sqlite.LostTail {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			dir := closed(t)
			want := looked(t, dir)
			raw(t, dir, c.sql)
			before := strip(read(t, filepath.Join(dir, "node.db")))
			s, rec := mending(t, dir)
			copied := filepath.Join(dir, sqlite.Aside, "node.db")
			kept := read(t, copied)
			if !rec.Aside || !bytes.Equal(strip(kept), before) {
				t.Errorf("set aside: %t, as it was: %t", rec.Aside, bytes.Equal(strip(kept), before))
			}
			if note := string(
				read(t, filepath.Join(dir, sqlite.Aside, "README.txt")),
			); !strings.Contains(note, c.says) {
				t.Errorf("the note does not say what was found: %s", note)
			}
			if err := heal(s, rec, want); err != nil {
				t.Fatal(err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			raw(t, dir, "delete from message where id = 5 << 16") // damaged again
			s, rec = mending(t, dir)
			if !rec.Aside || !bytes.Equal(read(t, copied), kept) {
				t.Error("another copy took the place of the first")
			}
			if _, err := s.Save(store.Save{Seq: rec.Seq + 1, Release: true}); err != nil {
				t.Fatal(err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if _, err := os.Stat(filepath.Join(dir, sqlite.Aside)); !os.IsNotExist(err) {
				t.Errorf("after the release: %v", err)
			}
		})
	}
}

// strip leaves out what every start writes: the first page has a counter of changes, the third the number of starts.
func strip(db []byte) []byte { return db[3*4096:] }

func read(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func mending(t *testing.T, dir string) (*sqlite.Store, store.Recovered) {
	t.Helper()
	s, err := sqlite.Mend(dir, identity, tables)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	rec, err := s.Recover()
	if err != nil {
		t.Fatal(err)
	}
	return s, rec
}

// What is found damaged while the store is in use is set aside before any of it is replaced.
func TestDamageInUseIsSetAside(t *testing.T) {
	dir := closed(t)
	want := looked(t, dir)
	s, rec := mending(t, dir)
	raw(t, dir, "delete from message where id = 5 << 16")
	for found := (store.Scrubbed{}); found.Verdict == sqlite.Clean; {
		var err error
		if found, err = s.Scrub(10_000); err != nil {
			t.Fatal(err)
		}
	}
	if err := storagetest.Stage(s, want.snap, 3000); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, sqlite.Aside)); err == nil {
		t.Fatal("it was set aside before anything was to be changed")
	}
	if _, err := s.Save(store.Save{Seq: rec.Seq + 1, Install: &want.snap.Of}); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, sqlite.Aside, "node.db")); err != nil {
		t.Error(err)
	}
}

// Where the copy does not go, nothing is repaired, and what was written of it is gone again.
func TestNoRepairWithoutACopy(t *testing.T) {
	tier.Slow(t)
	tr := truthOf(t, 7, func(_ int, l *life) store.Save { return l.next(2, 20) })
	base := rotting(t, tr, false)
	var p *platter.Platter
	for bit := 0; p == nil; bit += 67 {
		q := base.Rotten("node.db", bit)
		defer q.Kill()
		s, err := mendOn(q.Copy())
		if err != nil {
			continue
		}
		if rec, err := s.Recover(); err == nil && rec.Aside {
			p = q
		}
		s.Close()
	}
	healthy := p.Copy()
	defer healthy.Kill()
	healthy.Fail(platter.Failure{})
	s, err := mendOn(healthy)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for nth := 1; nth <= healthy.Done(platter.Writing); nth++ {
		q := p.Copy()
		q.Fail(platter.Failure{Kind: platter.Writing, Nth: nth})
		s, err := mendOn(q)
		if err == nil {
			s.Close()
		} else {
			q.Kill()
			if q.Bits(sqlite.Aside+".part/node.db") > 0 {
				t.Errorf("write %d failed, and half a copy is left", nth)
			}
		}
		q.Kill()
		q.Fail(platter.Failure{})
		if s, err = mendOn(q); err != nil {
			t.Errorf("write %d failed; then %v", nth, err)
			continue
		}
		if rec, err := s.Recover(); err != nil || !rec.Aside {
			t.Errorf("write %d failed; then there is a copy: %t, %v", nth, rec.Aside, err)
		}
		s.Close()
		q.Kill()
	}
	q := p.Copy()
	defer q.Kill()
	s, err = sqlite.MendOn(littleSpace{q.Process(sqlite.PlatterDir)}, sqlite.PlatterDir, identity, tables)
	if store.EndingOf(err) != store.AwaitRoom {
		t.Errorf("there is no room for a copy: %v", err)
		if err == nil {
			s.Close()
		}
	}
}

// littleSpace reports a disk that is almost full, but takes all writes. So only the store's own check can
// refuse a copy.
type littleSpace struct{ *platter.Process }

func (littleSpace) Space(string) (free, total int64, err error) {
	return 10 << 10, platter.Capacity, nil
}

// A server whose rows were condemned takes no snapshot while there is no room to set them aside: its save would fail,
// and end the server, which can vote.
func TestNoSnapshotWithoutRoomForACopy(t *testing.T) {
	dir := closed(t)
	want := looked(t, dir)
	for _, restart := range []bool{false, true} {
		s, rec := mending(t, dir)
		if !restart {
			if _, err := s.Save(store.Save{Seq: rec.Seq + 1, Condemn: true}); err != nil {
				t.Fatal(err)
			}
		}
		s.Room(2*int64(want.snap.Of.Size)+int64(len(read(t, filepath.Join(dir, "node.db")))), 0)
		if err := storagetest.Stage(s, want.snap, 3000); !errors.As(err, new(*store.BadStage)) {
			t.Errorf("restarted: %t; without room for a copy the snapshot is taken: %v", restart, err)
		}
		if restart {
			s.Room(1<<30, 0)
			if err := storagetest.Stage(s, want.snap, 3000); err != nil {
				t.Errorf("with room: %v", err)
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
