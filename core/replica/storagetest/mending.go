package storagetest

import (
	"errors"
	"testing"

	"parley/core/raft"
	"parley/core/store"
)

var mendingTests = []test{
	{"D6 condemned rows are damaged until a snapshot takes their place", func(t testing.TB, f Factory) {
		snap, log := source(t, f)
		w := follower(t, f, log)
		w.save(store.Save{Hard: hard(8, 1, 3), Applied: 2, Effects: insert(line(9, 9, 9, "wrong"))})
		w.save(store.Save{Condemn: true})
		if _, err := w.store.Export(); !errors.As(err, new(*store.BadStage)) {
			t.Errorf("a snapshot of them: %v, want a bad stage", err)
		}
		for range 2 {
			w.crash()
			if r := &w.rec; r.Verdict != store.StateDamaged || !r.Condemned || r.Why == "" || len(r.Hot) > 0 {
				t.Fatalf("recovered %v, condemned: %t, %q, with %d hot rows", r.Verdict, r.Condemned, r.Why, len(r.Hot))
			}
			if diff := differentRaft(w.rec.Raft, raft.Recovered{Hard: *hard(8, 1, 3), Compact: w.seed(), Applied: 2, Entries: log}); diff != "" {
				t.Fatal(diff)
			}
			w.save(store.Save{Hard: hard(8, 1, 3)}) // it stores on
		}
		w.install(snap, store.Save{}, raft.Recovered{Hard: *hard(8, 1, 3), Compact: snap.Of.Mark, Applied: 3, Entries: log[3:]})
		if w.rec.Verdict != store.Clean {
			t.Errorf("after the installation it recovers %v", w.rec.Verdict)
		}
	}},
	{"D9 rows that came in a snapshot are a copy until others are known to hold them", func(t testing.TB, f Factory) {
		snap, log := source(t, f)
		w := follower(t, f, log)
		copied := func(when string, want bool) {
			t.Helper()
			if w.crash(); w.rec.Copy != want {
				t.Errorf("%s they are a copy: %t", when, w.rec.Copy)
			}
		}
		copied("before", false)
		w.install(snap, store.Save{Hard: hard(8, 1, 3)}, raft.Recovered{Hard: *hard(8, 1, 3), Compact: snap.Of.Mark, Applied: 3, Entries: log[3:]})
		w.save(store.Save{Hard: hard(9, 1, 3)})
		copied("at first", true)
		w.save(store.Save{Proven: true})
		copied("at last", false)
	}},
	{"D2 the configuration stays until another is saved, over compaction, condemned rows and snapshots", func(t testing.TB, f Factory) {
		snap, log := source(t, f)
		w := follower(t, f, log)
		holds := func(when string, want *raft.Members) {
			t.Helper()
			if w.crash(); string(w.rec.Raft.Members.Encode()) != string(want.Encode()) {
				t.Errorf("%s it has %v, want %v", when, w.rec.Raft.Members, want)
			}
		}
		first, second := raft.Founders([]raft.ID{1, 2}), raft.Founders([]raft.ID{1, 2, 3})
		first.Index, second.Index, second.Old = 1, 3, first.Voters
		holds("at first", nil)
		w.save(store.Save{Hard: hard(8, 1, 3), Applied: 1, Compact: 1, Members: first})
		w.save(store.Save{Applied: 2, Compact: 2})
		holds("after the second compaction", first)
		w.save(store.Save{Condemn: true})
		holds("with condemned rows", first)
		w.install(snap, store.Save{Members: second}, raft.Recovered{Hard: *hard(8, 1, 3), Compact: snap.Of.Mark, Applied: 3, Entries: log[3:]})
		holds("after a snapshot", second)
	}},
	{"D6 a copy from before a repair is kept over restarts, until it is released", func(t testing.TB, f Factory) {
		snap, log := source(t, f)
		w := follower(t, f, log)
		aside := func(when string, want bool) {
			t.Helper()
			if w.crash(); w.rec.Aside != want {
				t.Errorf("%s a copy is set aside: %t", when, w.rec.Aside)
			}
		}
		w.save(store.Save{Hard: hard(8, 1, 3), Applied: 2, Effects: insert(line(9, 9, 9, "condemned"))})
		aside("before anything was condemned", false)
		w.save(store.Save{Condemn: true})
		w.install(snap, store.Save{}, raft.Recovered{Hard: *hard(8, 1, 3), Compact: snap.Of.Mark, Applied: 3, Entries: log[3:]})
		aside("after the repair", true)
		w.save(store.Save{Proven: true})
		aside("after a later save", true)
		w.save(store.Save{Release: true})
		aside("after the release", false)
		w.save(store.Save{Release: true}) // what is gone may be released again
		aside("at last", false)
	}},
	{"D6 a log is mended from an entry on, committed or not", func(t testing.TB, f Factory) {
		w, log := filled(t, f)
		w.save(store.Save{Mend: log[2:]})
		w.want("mended with the same", raft.Recovered{Hard: *hard(3, 2, 4), Compact: markOf(log[0]), Applied: 3, Entries: log[1:]}, filledRows()...)
		other := append(log[:4:4], grow(markOf(log[3]), 7, 7, 7)...)
		w.save(store.Save{Hard: hard(7, 0, 4), Mend: other[3:]})
		w.want("mended with others", raft.Recovered{Hard: *hard(7, 0, 4), Compact: markOf(log[0]), Applied: 3, Entries: other[1:]}, filledRows()...)
		w.refused("mended behind a gap", store.Save{Seq: w.seq + 1, Mend: grow(markOf(other[6]), 7, 7)[1:]})
		w.refused("mended shorter than what is applied", store.Save{Seq: w.seq + 1, Mend: other[1:2]})
	}},
}
