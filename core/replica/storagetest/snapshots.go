package storagetest

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// source makes a snapshot at 3 of another node of the same cluster.
func source(t testing.TB, f Factory) (*store.Held, []raft.Entry) {
	w, log := filled(t, f)
	return w.export(), log
}

// follower is a store whose log is prefix, with all of it uncommitted and unapplied.
func follower(t testing.TB, f Factory, prefix []raft.Entry) *world {
	b := born(device("g", 1, "genesis"), device("own", 2, ""), name(8, "a", 1))
	b.Node = 3
	w := start(t, f, b)
	w.save(store.Save{Hard: hard(8, 1, 0), Append: prefix})
	return w
}

// install stages the snapshot and must leave its rows, these entries, and this node's own state.
func (w *world) install(snap *store.Held, v store.Save, want raft.Recovered) {
	w.t.Helper()
	boot := w.rec.Boot
	w.stage(snap)
	v.Install = &snap.Of
	saved := w.save(v)
	if saved.Digest != snap.Of.Digest {
		w.t.Errorf("digest %v, the snapshot's is %v", saved.Digest, snap.Of.Digest)
	}
	if diff := differentRows(saved.Hot, []row.Row{device("g", 1, "genesis"), name(1, "a", 1)}); diff != "" {
		w.t.Errorf("hot rows after the installation: %s", diff)
	}
	again := w.export()
	if !bytes.Equal(again.Data, snap.Data) || again.Of != snap.Of {
		w.t.Errorf("exported again it is another snapshot")
	}
	w.want("after the installation", want, filledRows()...)
	if w.rec.Boot != boot+1 {
		w.t.Errorf("boot %d, want %d", w.rec.Boot, boot+1)
	}
}

// large is a store whose snapshot has several pieces, and rows that lie across their ends.
func large(t testing.TB, f Factory) *world {
	var rows []row.Row
	for i := range int64(9) {
		rows = append(rows, line(i, 1, i, strings.Repeat(string('a'+rune(i)), 90_000+int(i))))
	}
	return start(t, f, born(append(rows, filledRows()[0])...))
}

// spoilt is a copy of h with something else in it.
func spoilt(h *store.Held, how func(*store.Held)) *store.Held {
	c := &store.Held{Of: h.Of, Data: bytes.Clone(h.Data)}
	how(c)
	return c
}

var snapshotTests = []test{
	{"the same rows give the same snapshot, whatever happened before", func(t testing.TB, f Factory) {
		a, log := source(t, f)
		b := born(filledRows()...)
		b.Node = 1
		w := start(t, f, b)
		w.save(store.Save{Hard: hard(99, 7, 5), Append: log[:3]})
		w.save(store.Save{Applied: 2, Effects: append(put(counter(1, 1)), remove(filledRows()[2])...)})
		w.save(store.Save{Applied: 3, Effects: append(insert(filledRows()[2]), remove(counter(1, 1))...)})
		if got := w.export(); !bytes.Equal(got.Data, a.Data) || got.Of != a.Of {
			t.Error("snapshots differ")
		}
	}},
	{"a snapshot stays as it was while saves go on, until it is closed", func(t testing.TB, f Factory) {
		w := large(t, f)
		want := w.export()
		spool, err := w.store.Export()
		if err != nil {
			t.Fatal(err)
		}
		other := w.export() // opened and closed beside it
		w.save(store.Save{Hard: hard(1, 0, 1), Append: grow(w.seed(), 1), Applied: 1, Effects: put(counter(1, 1))})
		got := &store.Held{Of: spool.Snapshot()}
		for at := 0; at < len(want.Data); at += 100_000 {
			piece, err := spool.Load(uint64(at), min(100_000, len(want.Data)-at))
			if err != nil {
				t.Fatal(err)
			}
			got.Data = append(got.Data, piece...)
		}
		if got.Of != want.Of || other.Of != want.Of || !bytes.Equal(got.Data, want.Data) {
			t.Error("it changed")
		}
		if _, err := spool.Load(want.Of.Size-1, 2); err == nil {
			t.Error("more can be read than there is")
		}
		if err := spool.Close(); err != nil {
			t.Error(err)
		}
		if w.export().Of == want.Of {
			t.Error("a later one is the same")
		}
	}},
	{"D9 an installation replaces the rows and keeps term, vote and identity", func(t testing.TB, f Factory) {
		snap, _ := source(t, f)
		w := follower(t, f, nil)
		w.install(snap, store.Save{Hard: hard(8, 1, 3)}, raft.Recovered{
			Hard: *hard(8, 1, 3), Compact: snap.Of.Mark, Applied: 3,
		})
	}},
	{"D9 an installation keeps the entries that continue the snapshot", func(t testing.TB, f Factory) {
		snap, log := source(t, f)
		w := follower(t, f, log)
		w.install(snap, store.Save{Hard: hard(9, 2, 4)}, raft.Recovered{
			Hard: *hard(9, 2, 4), Compact: snap.Of.Mark, Applied: 3, Entries: log[3:],
		})
	}},
	{"D9 an installation drops the entries it is told to, and appends others", func(t testing.TB, f Factory) {
		snap, log := source(t, f)
		w := follower(t, f, grow(raft.Mark{Chain: raft.Chain{'s', 'e', 'e', 'd'}}, 5, 5, 5, 5, 5))
		w.install(snap, store.Save{Hard: hard(8, 1, 3), CutFrom: 4, Append: log[3:]}, raft.Recovered{
			Hard: *hard(8, 1, 3), Compact: snap.Of.Mark, Applied: 3, Entries: log[3:],
		})
		w = follower(t, f, grow(raft.Mark{Chain: raft.Chain{'s', 'e', 'e', 'd'}}, 5, 5, 5, 5, 5))
		w.install(snap, store.Save{Hard: hard(8, 1, 3), CutFrom: 2}, raft.Recovered{
			Hard: *hard(8, 1, 3), Compact: snap.Of.Mark, Applied: 3,
		})
	}},
	{"D9 an installation below the commit index does not look at the entries that are mended with it", func(t testing.TB, f Factory) {
		snap, log := source(t, f)
		w := follower(t, f, grow(raft.Mark{Chain: raft.Chain{'s', 'e', 'e', 'd'}}, 5, 5, 5, 5, 5))
		w.save(store.Save{Hard: hard(8, 1, 4)})
		w.install(snap, store.Save{Mend: log[3:]}, raft.Recovered{
			Hard: *hard(8, 1, 4), Compact: snap.Of.Mark, Applied: 3, Entries: log[3:],
		})
	}},
	{"a snapshot of a new store installs in another", func(t testing.TB, f Factory) {
		snap := start(t, f, born(filledRows()...)).export()
		w := start(t, f, born(counter(5, 5)))
		w.stage(snap)
		w.save(store.Save{Install: &snap.Of})
		w.want("at index 0", raft.Recovered{Compact: w.seed()}, filledRows()...)
	}},
	{"D9 an installation that does not fit is refused whole", func(t testing.TB, f Factory) {
		snap, log := source(t, f)
		w := follower(t, f, append(log[:2:2], grow(markOf(log[1]), 8, 8)...))
		w.refused("not staged", store.Save{Seq: w.seq + 1, Hard: hard(8, 1, 3), CutFrom: 4, Install: &snap.Of})
		other := snap.Of
		other.Digest[0]++
		saves := map[string]store.Save{
			"entries kept that do not continue it": {Hard: hard(8, 1, 3), Install: &snap.Of},
			"cut too late":                         {Hard: hard(8, 1, 3), Install: &snap.Of, CutFrom: 5},
			"not committed":                        {Install: &snap.Of, CutFrom: 4},
			"another than was staged":              {Hard: hard(8, 1, 3), CutFrom: 4, Install: &other},
		}
		for _, what := range slices.Sorted(maps.Keys(saves)) {
			v := saves[what]
			v.Seq = w.seq + 1
			before := w.look()
			w.stage(snap)
			w.refusedFrom(before, what, v)
		}
		w.save(store.Save{Hard: hard(8, 1, 4), Applied: 4})
		w.refused("older than what is applied", store.Save{Seq: w.seq + 1, Install: &snap.Of})
	}},
	{"a snapshot that is not what it claims to be is refused, deleted, and can be staged again", func(t testing.TB, f Factory) {
		snap, log := source(t, f)
		big := large(t, f).export()
		w := follower(t, f, log)
		empty := start(t, f, born()).export()
		bad := map[string]*store.Held{
			"altered":        spoilt(snap, func(h *store.Held) { h.Data[len(h.Data)/2]++ }),
			"short":          spoilt(snap, func(h *store.Held) { h.Data = h.Data[:len(h.Data)-1]; h.Of.Size-- }),
			"long":           spoilt(snap, func(h *store.Held) { h.Data = append(h.Data, 0); h.Of.Size++ }),
			"of another":     spoilt(empty, func(h *store.Held) { h.Of = snap.Of; h.Of.Size = empty.Of.Size }),
			"other digest":   spoilt(snap, func(h *store.Held) { h.Of.Digest[0]++ }),
			"other mark":     spoilt(snap, func(h *store.Held) { h.Of.Mark.Term++ }),
			"pieces changed": spoilt(big, func(h *store.Held) { copy(h.Data[store.SnapshotPiece:], h.Data[:store.SnapshotPiece]) }),
		}
		before := w.look()
		for _, what := range slices.Sorted(maps.Keys(bad)) {
			if err := Stage(w.store, bad[what], 70_000); !errors.As(err, new(*store.BadStage)) {
				t.Errorf("%s: staged with %v, want a bad stage", what, err)
			}
		}
		if diff := difference(before, w.look()); diff != "" {
			t.Errorf("bad stages changed the store: %s", diff)
		}
		w.install(snap, store.Save{Hard: hard(9, 2, 4)}, raft.Recovered{
			Hard: *hard(9, 2, 4), Compact: snap.Of.Mark, Applied: 3, Entries: log[3:],
		})
	}},
	{"pieces may come twice, too early and in other sizes; a piece of another snapshot begins that one", func(t testing.TB, f Factory) {
		snap := large(t, f).export()
		other, _ := source(t, f)
		w := start(t, f, born())
		give := func(h *store.Held, from, to, want int) {
			t.Helper()
			if next, err := w.store.Stage(h.Of, uint64(from), h.Data[from:to]); err != nil || next != uint64(want) {
				t.Fatalf("after bytes %d to %d: %d are there, %v; want %d", from, to, next, err, want)
			}
		}
		give(snap, 100, 200, 0)
		give(snap, 0, 300_000, 300_000)
		give(snap, 0, 10, 300_000)
		give(snap, 300_001, 400_000, 300_000)
		give(snap, 200_000, 500_000, 500_000)
		give(other, 0, 0, 0)
		give(other, 0, 100, 100)
		give(snap, 0, 0, 0)
		w.stage(snap)
		give(snap, 0, 0, len(snap.Data))
		w.save(store.Save{Hard: hard(1, 0, 0), Install: &snap.Of})
		if got := w.export(); got.Of != snap.Of {
			t.Error("installed, it is another")
		}
	}},
	{"staging goes on after a crash, with no more than was staged", func(t testing.TB, f Factory) {
		snap := large(t, f).export()
		w := start(t, f, born(counter(5, 5)))
		before := w.look()
		for _, staged := range []int{600_000, len(snap.Data)} {
			if err := Stage(w.store, &store.Held{Of: snap.Of, Data: snap.Data[:staged]}, 250_000); err != nil && staged == len(snap.Data) {
				t.Fatal(err)
			}
			w.crash()
			next, err := w.store.Stage(snap.Of, 0, nil)
			if err != nil || next > uint64(staged) {
				t.Fatalf("after a crash %d bytes are there, %v; %d were staged", next, err, staged)
			}
		}
		if diff := difference(before, w.look()); diff != "" {
			t.Errorf("staging changed the store: %s", diff)
		}
		w.stage(snap)
		w.save(store.Save{Install: &snap.Of})
		if got := w.export(); got.Of != snap.Of {
			t.Error("installed, it is another")
		}
		if next, err := w.store.Stage(snap.Of, 0, nil); err != nil || next != 0 {
			t.Errorf("installed, %d bytes are still staged, %v", next, err)
		}
	}},
}
