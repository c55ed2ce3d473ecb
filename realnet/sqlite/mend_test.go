package sqlite_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/core/replica/storagetest"
	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/internal/testing/tier"
	"parley/realnet/sqlite"
)

// A store with damaged entries or rows can be opened to be mended: it knows its term, its vote and where its
// log ends, gives no entry that is not one, and is as before once it has been given what was missing.
func TestMend(t *testing.T) {
	tier.Slow(t)
	for _, c := range damages {
		t.Run(c.name, func(t *testing.T) {
			dir := closed(t)
			want := looked(t, dir)
			raw(t, dir, c.sql)
			s, err := sqlite.Mend(dir, identity, tables)
			if c.verdict == sqlite.LostTail {
				wantDamage(t, err, c.says)
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			rec, err := s.Recover()
			if err != nil || rec.Verdict != c.verdict || rec.Why == "" {
				t.Fatalf("recovered %v, %q, %v; want %v", rec.Verdict, rec.Why, err, c.verdict)
			}
			if err := heal(s, rec, want); err != nil {
				t.Fatal(err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if what := looked(t, dir).mendedFrom(want); what != "" {
				t.Error(what)
			}
		})
	}
}

// tear makes the pages of a database not hang together. No row is damaged.
func tear(t *testing.T, path string) {
	t.Helper()
	b := read(t, path)
	const page, leafIndex = 4096, 10
	at := len(b) - page
	for b[at] != leafIndex {
		at -= page
	}
	b[at+7]++ // so many bytes between cells
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// A database whose pages do not hang together gives way to a new one, and its room is free at once.
func TestTheOldDatabaseIsNotHeld(t *testing.T) {
	dir := closed(t)
	path := filepath.Join(dir, "node.db")
	tear(t, path)
	s, err := sqlite.Mend(dir, identity, tables)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if rec, err := s.Recover(); err != nil || rec.Verdict != sqlite.StateDamaged {
		t.Errorf("recovered %v, %v", rec.Verdict, err)
	}
	open, err := filepath.Glob("/proc/self/fd/*")
	if err != nil || len(open) == 0 {
		tier.Lacks(t, "/proc")
	}
	for _, fd := range open {
		if to, _ := os.Readlink(fd); strings.HasPrefix(to, path) && strings.HasSuffix(to, "(deleted)") {
			t.Errorf("%s is still open", to)
		}
	}
}

// Where nobody has the damaged entries any more, a snapshot takes the place of the whole log, wherever the damage lies.
func TestASnapshotReplacesADamagedLog(t *testing.T) {
	for _, c := range damages {
		if c.verdict != sqlite.EntryDamaged {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			dir := closed(t)
			want := looked(t, dir)
			raw(t, dir, c.sql)
			s, err := sqlite.Mend(dir, identity, tables)
			if err != nil {
				t.Fatal(err)
			}
			rec, err := s.Recover()
			if err != nil {
				t.Fatal(err)
			}
			if err := storagetest.Stage(s, want.snap, 3000); err != nil {
				t.Fatal(err)
			}
			at := want.snap.Of.Mark
			if _, err = s.Save(store.Save{Seq: rec.Seq + 1, Install: &want.snap.Of, CutFrom: at.Index + 1}); err != nil {
				t.Fatal(err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			got := looked(t, dir)
			want.rec.Raft.Compact, want.rec.Raft.Entries = at, nil
			if what := got.differs(want); what != "" {
				t.Error(what)
			}
		})
	}
}

func looked(t *testing.T, dir string) content {
	t.Helper()
	s, err := sqlite.Open(dir, identity, tables)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	c, err := contentOf(s)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// heal gives a store what it misses of want, after a look at what it has.
func heal(s store.Store, rec store.Recovered, want content) error {
	whole, end := want.rec.Raft, want.rec.Raft.Compact
	if n := len(whole.Entries); n > 0 {
		end = markOf(whole.Entries[n-1])
	}
	if rec.Raft.Hard != whole.Hard || rec.Raft.Applied != whole.Applied || rec.Raft.Compact != whole.Compact || rec.End != end || rec.Seq != want.rec.Seq {
		return fmt.Errorf("recovered %+v, applied %d, from %v to %v, want %+v, %d, %v, %v",
			rec.Raft.Hard, rec.Raft.Applied, rec.Raft.Compact, rec.End, whole.Hard, whole.Applied, whole.Compact, end)
	}
	gap := len(rec.Raft.Entries)
	for i, e := range rec.Raft.Entries {
		at := int(e.Index - whole.Compact.Index - 1)
		if at < 0 || at >= len(whole.Entries) || fmt.Sprint(e) != fmt.Sprint(whole.Entries[at]) {
			return fmt.Errorf("recovered entry %d, which is another", e.Index)
		}
		if at != i {
			gap = min(gap, i)
		}
	}
	seq := rec.Seq
	if rec.Verdict == sqlite.EntryDamaged && gap < len(whole.Entries) {
		seq++
		if _, err := s.Save(store.Save{Seq: seq, Mend: whole.Entries[gap:]}); err != nil {
			return err
		}
	}
	if !rec.Condemned {
		return nil
	}
	if err := storagetest.Stage(s, want.snap, 3000); err != nil {
		return err
	}
	_, err := s.Save(store.Save{Seq: seq + 1, Install: &want.snap.Of})
	return err
}

func markOf(e raft.Entry) raft.Mark {
	return raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain, Time: e.Time}
}

// mendedFrom says in what c is not want, if a snapshot may have taken the place of old entries.
func (c content) mendedFrom(want content) string {
	cut := c.rec.Raft.Compact.Index - want.rec.Raft.Compact.Index
	want.rec.Raft.Compact, want.rec.Raft.Entries = c.rec.Raft.Compact, want.rec.Raft.Entries[cut:]
	return c.differs(want)
}

// mended says whether a store with one bit changed can be opened, is what it was but for what it says is
// missing, and can be made whole.
func mended(p *platter.Platter, want content) error {
	s, err := mendOn(p)
	if err != nil {
		return err
	}
	rec, err := s.Recover()
	if err == nil {
		err = heal(s, rec, want)
	}
	if err = errors.Join(err, s.Close()); err != nil {
		return err
	}
	if s, err = openOn(p); err != nil {
		return err
	}
	defer s.Close()
	c, err := contentOf(s)
	if what := c.mendedFrom(want); err == nil && what != "" {
		err = errors.New(what)
	}
	return err
}

// The disk fails to read something while a damaged entry is looked into. That condemns nothing else: the store does not
// open, and when the disk reads again only the entry is missing.
func TestAReadErrorIsNoDamage(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	tr := truthOf(t, 7, func(_ int, l *life) (v store.Save) { return l.next(2, 20) })
	want := tr.states[len(tr.states)-1]
	p := rotting(t, tr, true)
	missing := func(q *platter.Platter) (entries int, condemned bool, err error) {
		s, err := mendOn(q)
		if err != nil {
			return 0, false, err
		}
		defer s.Close()
		rec, err := s.Recover()
		return len(want.rec.Raft.Entries) - len(rec.Raft.Entries), rec.Condemned, err
	}
	var rotten *platter.Platter
	for bit := 0; rotten == nil && bit < p.Bits("node.db"); bit += 269 {
		q := p.Rotten("node.db", bit)
		defer q.Kill()
		if n, condemned, err := missing(q.Copy()); err == nil && n == 1 && !condemned {
			rotten = q
		}
	}
	if rotten == nil {
		t.Fatal("no bit damages an entry alone")
	}
	healthy := rotten.Copy()
	defer healthy.Kill()
	missing(healthy)
	for nth := 1; nth <= healthy.Done(platter.Reading); nth++ {
		q := rotten.Copy()
		q.Fail(platter.Failure{Kind: platter.Reading, Nth: nth})
		n, condemned, err := missing(q)
		if err != nil {
			q.Kill()
			q.Fail(platter.Failure{})
			n, condemned, err = missing(q)
		}
		if err != nil || n != 1 || condemned {
			t.Errorf("read %d failed: then %d entries are missing, rows condemned: %t, %v", nth, n, condemned, err)
		}
		q.Kill()
	}
}

// A flipped bit in the database's header never passes for a temporary disk error, which the server would retry forever.
func TestCorruptHeaderIsNotTemporary(t *testing.T) {
	tier.Slow(t)
	const headerBits = 800
	dir := closed(t)
	sound, err := platter.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	for bit := range headerBits {
		p := sound.Rotten("node.db", bit)
		s, err := sqlite.MendOn(p.Process(dir), dir, identity, tables)
		if err == nil {
			if err := s.Close(); err != nil {
				t.Errorf("bit %d of byte %d: close: %v", bit%8, bit/8, err)
			}
		} else if !errors.As(err, new(*sqlite.Refused)) {
			t.Errorf("bit %d of byte %d: %v", bit%8, bit/8, err)
		}
		p.Kill()
	}
}
