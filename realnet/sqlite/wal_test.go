package sqlite_test

import (
	"database/sql"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/tier"
)

// lockOut begins a write transaction of another program's; what it returns ends it.
func lockOut(t *testing.T, dir string) func() error {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "node.db")+"?_txlock=immediate")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	tx, err := db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	return tx.Rollback
}

func walSize(t *testing.T, dir string) int64 {
	t.Helper()
	info, err := os.Stat(filepath.Join(dir, "node.db-wal"))
	if os.IsNotExist(err) {
		return 0
	}
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// The WAL is emptied again and again, with nobody reading and with readers who overlap without end.
func TestWALIsBounded(t *testing.T) {
	tier.Nightly(t, "sweeps")
	for name, readers := range map[string]int{"no readers": 0, "three readers": 3} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(scratch(t), "data")
			s, l := opened(t, dir)
			done := make(chan struct{})
			var wg sync.WaitGroup
			for range readers {
				wg.Go(func() { readUntil(t, s, done) })
			}
			var most, total int64
			for range 150 {
				for s.WaitsForReaders() { // one that gets no processor time would let the WAL grow
					runtime.Gosched()
				}
				before := walSize(t, dir)
				save(t, s, l.next(16, 8000))
				size := walSize(t, dir)
				most, total = max(most, size), total+max(size-before, 0)
			}
			close(done)
			wg.Wait()
			t.Logf("at most %d KiB, %d KiB written in all", most>>10, total>>10)
			if most > 28<<20 {
				t.Errorf("the WAL grew to %d bytes", most)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s, _ = reopened(t, dir)
			if size := walSize(t, dir); size > 20_000 {
				t.Errorf("after a start it has %d bytes", size)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// However much is free: on a small disk the WAL stays so short that a start can copy it into what the ballast
// held, should somebody fill the disk.
func TestWALIsShortOnASmallDisk(t *testing.T) {
	dir := filepath.Join(scratch(t), "data")
	s, l := opened(t, dir)
	defer s.Close()
	const ballast = 1 << 20
	const zeros = 7 * 16 * 4096 // over the entries of one compaction: their pages are in the database, and take no room there
	var most int64
	for range 100 {
		s.Room(9<<20, ballast)
		save(t, s, l.next(16, 2000))
		most = max(most, walSize(t, dir))
	}
	if most > ballast/4+320<<10+zeros { // its limit, and the largest of these saves
		t.Errorf("the WAL grew to %d bytes", most)
	}
}

func readUntil(t *testing.T, s store.Store, done chan struct{}) {
	for {
		if _, err := s.Rows([]row.Range{{Table: messages, From: 0, To: 1 << 40, Limit: 200}}); err != nil {
			t.Error(err)
			return
		}
		select {
		case <-done:
			return
		default:
		}
	}
}
