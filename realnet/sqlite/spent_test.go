package sqlite_test

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/realnet/sqlite"
)

// Behind a damaged head of a WAL is what was promised. The head is put back if it was kept: since the WAL was copied last,
// and not begun anew. Else the store is refused.
func TestDamagedHeadOfAWAL(t *testing.T) {
	more := func(s *sqlite.Store, l *life) error { _, err := s.Save(l.next(2, 20)); return err }
	for name, c := range map[string]struct {
		then func(*sqlite.Store, *life) error
		kept bool
	}{
		"copied":                 {func(s *sqlite.Store, _ *life) error { return s.CopyWAL() }, true},
		"never copied":           {more, false},
		"copied, and begun anew": {func(s *sqlite.Store, l *life) error { return errors.Join(s.CopyWAL(), more(s, l)) }, false},
		"copied, and continued beside a reader": {func(s *sqlite.Store, l *life) error {
			return s.Reading(func() error { return errors.Join(s.CopyWAL(), more(s, l)) })
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			p, s, l := onPlatter(t)
			for range 3 {
				save(t, s, l.next(2, 20))
			}
			if err := c.then(s, l); err != nil {
				t.Fatal(err)
			}
			p.Kill()
			_ = s.Close()
			bad := p.Rotten("node.db-wal", 8*20)
			defer bad.Kill()
			again, err := openOn(bad)
			if !c.kept {
				if refusal(t, err).Verdict != sqlite.LostTail || !strings.Contains(err.Error(), "WAL header") {
					t.Error(err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			defer again.Close()
			if rec, err := again.Recover(); err != nil || rec.Seq != l.seq {
				t.Errorf("recovered save %d, %v, want %d", rec.Seq, err, l.seq)
			}
		})
	}
}

// However power fails while a WAL is begun anew over one that was copied, no save is lost, and nothing looks like damage.
func TestPowerLossInANewHead(t *testing.T) {
	t.Parallel()
	tr := truthOf(t, 6, func(_ int, l *life) store.Save { return l.next(2, 20) })
	p := newPlatter(t)
	s, err := openOn(p)
	if err != nil {
		t.Fatal(err)
	}
	rec, err := s.Recover()
	if err != nil {
		t.Fatal(err)
	}
	last := len(tr.saves) - 1
	for _, v := range tr.saves[:last] {
		save(t, s, v)
	}
	if err := s.CopyWAL(); err != nil {
		t.Fatal(err)
	}
	r := p.Record()
	p.Note(func(n *platter.Note) {
		*n = platter.Note{Made: true, Boot: rec.Boot, Acked: uint64(last), Begun: uint64(last + 1)}
	})
	save(t, s, tr.saves[last])
	p.Note(func(n *platter.Note) { n.Acked++ })
	p.Kill()
	_ = s.Close()
	f := &findings{}
	r.Crashes(*crashSeed, 25, func(c platter.Crash) bool {
		f.judge(tr, c, rand.New(rand.NewPCG(*crashSeed, uint64(f.disks))))
		return true
	})
	t.Log(f)
	if f.lost+f.wrong > 0 || len(f.refused) > 0 {
		t.Errorf("%s\n%s", f.first, f.example)
	}
}
