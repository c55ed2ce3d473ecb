package sqlite

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/server/longtask"
	"parley/internal/sys/disk"
	"parley/internal/testing/tier"
)

// scanTables adds a cold table with text keys, which are the hardest case for reused buffers.
var scanTables = []*row.Table{hostileTables[0],
	{Name: "named", Columns: []row.Column{{Name: "name", Kind: row.Text}, {Name: "data", Kind: row.Blob}}, Key: 1}}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func holdSnapshot(index raft.Index, write func(*store.SnapshotWriter) error) (*store.Held, error) {
	return store.Hold(func(put func([]byte) error) (store.Snapshot, error) {
		w := store.NewSnapshotWriter(raft.Mark{Index: index, Term: 1}, put)
		if err := write(w); err != nil {
			return store.Snapshot{}, err
		}
		return w.Finish()
	})
}

// largeSnapshot exceeds the writer's page cache, and has rows from empty to several pages long.
func largeSnapshot(t *testing.T, index raft.Index) *store.Held {
	random := rand.New(rand.NewPCG(uint64(index), 1))
	held, err := holdSnapshot(index, func(w *store.SnapshotWriter) (err error) {
		for _, table := range scanTables {
			w.Table(table)
			for i := range int64(1500) {
				key := row.I(i)
				if !table.Sequential {
					key = row.S(fmt.Sprintf("%06d", i))
				}
				text := strings.Repeat(fmt.Sprint(i), random.IntN(1<<random.IntN(14)))
				err = errors.Join(err, w.Row(row.Row{Table: table, Values: []row.Value{key, row.S(text)}}))
			}
		}
		return err
	})
	noError(t, err)
	return held
}

func restoredStore(t *testing.T, from *store.Held) *Store {
	dir := filepath.Join(t.TempDir(), "store")
	id := Identity{Cluster: [16]byte{1}, Node: 1, Store: FounderStore([16]byte{1}, 1), Chain: raft.Chain{1}}
	noError(t, Restore(dir, id, from.Of, from.Load, scanTables))
	s, err := OpenTracked(disk.System{}, dir, id, scanTables, false, longtask.NewBoard(slog.New(slog.DiscardHandler)))
	noError(t, err)
	t.Cleanup(func() { s.Close() })
	_, err = s.Recover()
	noError(t, err)
	return s
}

// wantExports checks both ways of exporting, because Export would hide a failure of the first.
func wantExports(t *testing.T, s *Store, c *conn, want *store.Held) {
	t.Helper()
	for i, export := range []func(*conn, *store.SnapshotWriter) error{s.exportPages, s.exportRows} {
		got, err := holdSnapshot(want.Of.Mark.Index, func(w *store.SnapshotWriter) error { return export(c, w) })
		if err != nil || !bytes.Equal(got.Data, want.Data) {
			t.Errorf("export %d differs from the snapshot: %v", i, err)
		}
	}
}

func installSnapshot(t *testing.T, s *Store, snap *store.Held) {
	t.Helper()
	_, err := s.Stage(snap.Of, 0, snap.Data)
	noError(t, err)
	_, err = s.Save(store.Save{Seq: 1, Install: &snap.Of, Hard: &raft.Hard{Term: 1, Commit: snap.Of.Mark.Index}})
	noError(t, err)
}

// An export contains the rows of its own transaction, whether their pages are in the database or in the WAL.
func TestExportSeesOneTransaction(t *testing.T) {
	before := largeSnapshot(t, 1)
	after := largeSnapshot(t, 2)
	s := restoredStore(t, before)
	if !s.wiped {
		t.Error("the restored database has old bytes in its gaps")
	}
	s.walLimit = 1 << 30
	noError(t, s.view(true, func(c *conn, _ head) error {
		installSnapshot(t, s, after)
		wantExports(t, s, c, before)
		return nil
	}))
	noError(t, s.view(true, func(c *conn, _ head) error {
		wantExports(t, s, c, after)
		return nil
	}))
}

// An export fails if a row is missing or corrupt, and names the corrupt row.
func TestExportRejectsCorruptRows(t *testing.T) {
	s := restoredStore(t, largeSnapshot(t, 1))
	for _, c := range []struct{ sql, want string }{
		{"DELETE FROM body WHERE id = 5", "the database has digest"},
		{"UPDATE body SET sum = sum + 1 WHERE id = 1400", "row 1400 doesn't match its checksum"},
	} {
		noError(t, s.w.exec(c.sql))
		if _, err := s.Export(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("after %s: %v", c.sql, err)
		}
	}
}

// A large snapshot shows progress while it arrives, and leaves no task or checkpoint behind for the next save.
func TestInstallFinishesItsCheckpoint(t *testing.T) {
	tier.Slow(t)
	before := largeSnapshot(t, 1)
	snap := largeSnapshot(t, 2)
	for name, prepare := range map[string]func(*Store){
		"idle":                  func(*Store) {},
		"after an installation": func(s *Store) { s.urgent = true },
		"after a finished copy": func(s *Store) {
			s.startCopy()
			<-s.copyOver
		},
	} {
		s := restoredStore(t, before)
		s.walLimit = 1 << 20
		_, err := s.Stage(snap.Of, 0, snap.Data[:1000])
		noError(t, err)
		if r := s.tasks.Reports(); len(r) != 1 || r[0].Done != 1000 || r[0].Total != int64(snap.Of.Size) {
			t.Errorf("%s: tasks during the transfer: %v", name, r)
		}
		prepare(s)
		installSnapshot(t, s, snap)
		if size, _ := s.walSize(); size != 0 || len(s.tasks.Reports()) > 0 {
			t.Errorf("%s: the WAL has %d bytes, and the tasks are %v", name, size, s.tasks.Reports())
		}
	}
}
