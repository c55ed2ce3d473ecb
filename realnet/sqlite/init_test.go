package sqlite_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"parley/core/store"
	"parley/realnet/sqlite"
)

// Init fills a directory that is there, by whatever name and with whatever mode, and goes on from an attempt that did
// not finish. The database is for its owner only.
func TestInitFillsTheDirectory(t *testing.T) {
	root := scratch(t)
	disk := filepath.Join(root, "disk")
	link := filepath.Join(root, "link")
	if err := os.Mkdir(disk, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(disk, link); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(disk, "lost+found", "x"), "x")
	write(t, filepath.Join(disk, "node.db.new"), "half")
	write(t, filepath.Join(disk, "LOCK"), "")
	before, err := os.Stat(disk)
	if err != nil {
		t.Fatal(err)
	}
	if err := sqlite.Init(link, identity, birth.Genesis, tables); err != nil {
		t.Fatal(err)
	}
	if to, err := os.Readlink(link); err != nil || to != disk {
		t.Errorf("the link leads to %q, %v", to, err)
	}
	after, err := os.Stat(disk)
	if err != nil || !os.SameFile(before, after) || before.Mode() != after.Mode() {
		t.Errorf("the directory is another: %v, %v", after, err)
	}
	if db, err := os.Stat(filepath.Join(disk, "node.db")); err != nil || db.Mode().Perm() != 0o600 {
		t.Errorf("the database: %v, %v", db, err)
	}
	s, err := sqlite.Open(link, identity, tables)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// Who makes a store where another is being made is refused, and leaves the other's draft alone.
func TestTwoMakeOneStore(t *testing.T) {
	dir := filepath.Join(scratch(t), "data")
	var second, between error
	broken := errors.New("no snapshot comes")
	first := sqlite.Restore(dir, identity, store.Snapshot{Size: 1 << 20}, func(uint64, int) ([]byte, error) {
		second = sqlite.Init(dir, identity, birth.Genesis, tables)
		_, between = os.Stat(filepath.Join(dir, "node.db.new"))
		return nil, broken
	}, tables)
	if refused := new(sqlite.Refused); !errors.As(second, &refused) ||
		refused.Reason != sqlite.InUse || between != nil {
		t.Errorf("the second: %v; the draft of the first: %v", second, between)
	}
	if !errors.Is(first, broken) {
		t.Errorf("the first: %v", first)
	}
	if err := sqlite.Init(dir, identity, birth.Genesis, tables); err != nil {
		t.Error(err)
	}
}
