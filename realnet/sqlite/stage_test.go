package sqlite_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/core/replica/storagetest"
	"parley/core/store"
	"parley/internal/testing/platter"
	"parley/realnet/sqlite"
)

// What lies in the stage when a life ends is deleted by the next, but for the snapshot that was arriving; and that, too,
// once the log has gone past it.
func TestTheStageIsTidied(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	s, l := opened(t, dir)
	staged := func() string {
		names, err := os.ReadDir(filepath.Join(dir, "stage"))
		if err != nil {
			t.Fatal(err)
		}
		text := ""
		for _, n := range names {
			text += strings.SplitAfter(n.Name(), "-")[0]
		}
		return text
	}
	for range 5 {
		save(t, s, l.next(3, 10))
	}
	ahead, err := storagetest.Export(s)
	if err != nil {
		t.Fatal(err)
	}
	ahead.Of.Mark.Index += 10 // half of it is as good as any
	for range 2 {
		if _, err := s.Export(); err != nil { // and nobody closes it
			t.Fatal(err)
		}
	}
	if _, err := s.Stage(ahead.Of, 0, ahead.Data[:1000]); err != nil {
		t.Fatal(err)
	}
	if got := staged(); got != "in-out-out-" {
		t.Errorf("the stage holds %s", got)
	}
	for applied := false; !applied; applied = l.applied > ahead.Of.Mark.Index {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s, l = reopened(t, dir)
		if got := staged(); got != "in-" {
			t.Errorf("after a restart at %d the stage holds %q, want what arrives", l.applied, got)
		}
		for l.applied <= ahead.Of.Mark.Index {
			save(t, s, l.next(3, 10))
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s, _ = reopened(t, dir)
	defer s.Close()
	if got := staged(); got != "" {
		t.Errorf("outdated, it is still there: %q", got)
	}
}

// A disk that does not take a snapshot costs the snapshot. Saves go on.
func TestAFailingStageHarmsNothing(t *testing.T) {
	p := platter.New()
	defer p.Kill()
	if err := sqlite.InitOn(p, identity, birth.Genesis, tables); err != nil {
		t.Fatal(err)
	}
	s, err := openOn(p)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	rec, err := s.Recover()
	if err != nil {
		t.Fatal(err)
	}
	l := lifeOf(rec)
	save(t, s, l.next(3, 10))
	whole, err := storagetest.Export(s)
	if err != nil {
		t.Fatal(err)
	}
	whole.Of.Mark.Index += raft.Index(9)
	for _, kind := range []platter.Kind{platter.Opening, platter.Writing} {
		for what, try := range map[string]func() error{
			"export": func() error { _, err := s.Export(); return err },
			"stage": func() error {
				whole.Of.Mark.Index++ // another one
				_, err := s.Stage(whole.Of, 0, whole.Data[:100])
				return err
			},
		} {
			p.Fail(platter.Failure{Kind: kind, Nth: 1})
			if err := try(); !errors.As(err, new(*store.BadStage)) {
				t.Errorf("%s, while %s fails: %v, want a bad stage", what, kind, err)
			}
			p.Fail(platter.Failure{})
			save(t, s, l.next(3, 10))
			if err := try(); err != nil {
				t.Errorf("%s, once the disk works again: %v", what, err)
			}
		}
	}
}

// A snapshot never takes the room that saves need, neither one that is made here nor one that arrives, of which there
// must be room for all, and for installing it. What was written of it goes.
func TestASnapshotLeavesRoom(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	s, l := opened(t, dir)
	defer s.Close()
	for range 20 {
		save(t, s, l.next(30, 100))
	}
	whole, err := storagetest.Export(s)
	if err != nil {
		t.Fatal(err)
	}
	size := int64(whole.Of.Size)
	whole.Of.Mark.Index += 10
	for _, c := range []struct {
		what         string
		little, much int64
		try          func() error
	}{
		{"export", size - 1, size, func() error {
			p, err := s.Export()
			if err == nil {
				err = p.Close()
			}
			return err
		}},
		{"stage", 2*size - 1, 3 * size, func() error { _, err := s.Stage(whole.Of, 0, whole.Data[:100]); return err }},
	} {
		wal := -s.Room(0, 0) // counts as taken
		for _, room := range []struct {
			free, others int64
			enough       bool
		}{{c.little, 0, false}, {c.much, c.much - c.little, false}, {c.much + 5, 5, true}} {
			s.Room(wal+room.free, room.others)
			err := c.try()
			if room.enough && err != nil || !room.enough && !errors.As(err, new(*store.BadStage)) {
				t.Errorf("%s with room for %+v: %v", c.what, room, err)
			}
			if names, err := os.ReadDir(filepath.Join(dir, "stage")); err != nil || !room.enough && len(names) > 0 {
				t.Errorf("%s with room for %+v left %v %v", c.what, room, names, err)
			}
		}
	}
}
