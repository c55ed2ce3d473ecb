package sqlite

import (
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"parley/internal/sys/disk"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// A statement that changes the WAL index on a frozen file system blocks only its own goroutine, and
// succeeds after the thaw.
func TestFrozenFileSystemDoesNotStopTheProcess(t *testing.T) {
	tier.Nightly(t, "disks")
	loop := proctest.NewLoopDisk(t)
	for name, c := range map[string]struct{ before, frozen string }{
		"read mark":   {"", "SELECT * FROM t"},
		"checkpoint":  {"SELECT * FROM t", "PRAGMA wal_checkpoint"},
		"WAL restart": {"PRAGMA wal_checkpoint", "INSERT INTO t VALUES (2)"},
	} {
		db, err := connect(disk.System{}, filepath.Join(loop.Dir(), name), making)
		if err != nil {
			t.Fatal(err)
		}
		check := func(err error) {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		check(db.exec("CREATE TABLE t(x); INSERT INTO t VALUES (1);" + c.before))
		thaw := loop.Freeze()
		var statement sync.WaitGroup
		statement.Go(func() { check(db.exec(c.frozen)) })
		for began := time.Now(); time.Since(began) < 300*time.Millisecond; {
			runtime.GC() // stops all goroutines
		}
		thaw()
		statement.Wait()
		check(db.close())
	}
}
