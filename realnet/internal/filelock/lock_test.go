package filelock

import (
	"path/filepath"
	"testing"
)

// The holder of a lock keeps others out until it unlocks or closes it.
func TestFileLocks(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	first, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	second, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	try := func(l *Lock, want bool) {
		t.Helper()
		if got, err := l.TryLock(); got != want || err != nil {
			t.Fatalf("%t, %v, want %t", got, err, want)
		}
	}
	try(first, true)
	try(second, false)
	if err := first.Unlock(); err != nil {
		t.Fatal(err)
	}
	try(second, true)
	try(first, false)
	if err := second.Close(); err != nil {
		t.Fatal(err)
	}
	try(first, true)
}
