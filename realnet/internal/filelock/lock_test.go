package filelock

import (
	"errors"
	"path/filepath"
	"testing"
)

// A lock has files where older programs look. Whoever holds one of them keeps the others out.
func TestFileLocks(t *testing.T) {
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	today, err := OpenAll(path("own"), path("runtime"), path("missing/state"))
	if err != nil {
		t.Fatal(err)
	}
	defer today.Close()
	old, err := Open(path("runtime"))
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	elsewhere, err := OpenAll(path("own"), path("state"))
	if err != nil {
		t.Fatal(err)
	}
	defer elsewhere.Close()
	try := func(l *Lock, want bool) {
		t.Helper()
		if got, err := l.TryLock(); got != want || err != nil {
			t.Fatalf("%t, %v, want %t", got, err, want)
		}
	}
	try(old, true)
	try(today, false)
	try(elsewhere, true) // today has let go of what it had
	if err := errors.Join(old.Unlock(), elsewhere.Unlock()); err != nil {
		t.Fatal(err)
	}
	try(today, true)
	try(old, false)
	try(elsewhere, false)
}
