package realnet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
)

// A peer may come again in the same life or a later one, never in an earlier or a second of the same
// number; a restart of the witness changes nothing.
func TestWitness(t *testing.T) {
	dir := t.TempDir()
	a, b := make([]byte, 16), append(make([]byte, 15), 1)
	w, err := openWitness(disk.System{}, dir)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct {
		boot uint64
		life []byte
		want string
	}{
		{1, a, ""}, {1, a, ""}, {1, b, "has lost data"}, {3, b, ""}, {2, a, "has lost data"}, {3, b, ""}, {4, b[:3], "3 bytes"},
	} {
		err := w.meet(2, c.boot, c.life)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("step %d: got %v, want %q", i, err, c.want)
		}
		if w, err = openWitness(disk.System{}, dir); err != nil {
			t.Fatal(err)
		}
	}
	ack := []*replica.PeerMessage{{Raft: &raft.Message{Kind: raft.AppendReply, Term: 7, Index: 99}}}
	if w.hear(2, a, ack) || !w.hear(2, b, ack) {
		t.Error("an earlier life is heard, or the newest is not")
	}
	was := w.of(2)
	if err := w.keep(); err != nil {
		t.Fatal(err)
	}
	if w, err = openWitness(disk.System{}, dir); err != nil || w.of(2) != was || was.Acked != 99 {
		t.Errorf("%v: after a restart it has seen %+v, before %+v", err, w.of(2), was)
	}
}

// What could not be written down is not known: a peer is not listened to on the strength of it.
func TestWitnessThatCannotWrite(t *testing.T) {
	dir := t.TempDir()
	w, err := openWitness(disk.System{}, filepath.Join(dir, "gone"))
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := w.meet(2, 1, make([]byte, 16)); err == nil {
			t.Error("a peer is taken for known, and nothing was written")
		}
	}
}

// A directory knows each of its lives. Of one that it did not have it says so, but not of one from before it
// kept them, nor of one whose slot is damaged. A store older than its directory does not open.
func TestLives(t *testing.T) {
	dir := t.TempDir()
	drawn := map[uint64]replica.Life{}
	var l *lives
	for _, boot := range []uint64{3, 4, 6} { // the fifth time somebody only looked at the store
		var err error
		if l, err = openLives(disk.System{}, dir, &store.Recovered{Boot: boot}); err != nil {
			t.Fatal(err)
		}
		drawn[boot] = l.life
	}
	check := func(boot uint64, life replica.Life, forgotten bool) {
		t.Helper()
		why, err := l.forgot(2, &replica.Seen{Boot: boot, Life: life})
		if err != nil || (why != "") != forgotten {
			t.Errorf("seen in life %d: %q, %v", boot, why, err)
		}
	}
	for boot, life := range drawn {
		check(boot, life, false)
		check(boot, replica.Life{1}, true)
	}
	check(0, replica.Life{}, false)
	check(2, replica.Life{1}, false)
	check(5, replica.Life{1}, true)
	check(7, replica.Life{1}, true)
	if _, err := openLives(disk.System{}, dir, &store.Recovered{Boot: 5}); err == nil || !strings.Contains(err.Error(), "older copy") {
		t.Errorf("a store older than its directory: %v", err)
	}
	path := filepath.Join(dir, datadir.LivesName)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[4*lifeSlot] ^= 1
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	check(4, replica.Life{1}, false)
}
