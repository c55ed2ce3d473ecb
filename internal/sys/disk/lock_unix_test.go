//go:build unix

package disk

import (
	"path/filepath"
	"syscall"
	"testing"
)

// A store can be opened again as soon as it is closed, also while a child process that has just begun
// still has its lock open.
func TestClosedLockIsFree(t *testing.T) {
	path := filepath.Join(t.TempDir(), "LOCK")
	held, ok, err := System{}.Lock(path)
	if err != nil || !ok {
		t.Fatal(ok, err)
	}
	inherited, err := syscall.Dup(int(held.(lockedFile).Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Close(inherited) }()
	if err := held.Close(); err != nil {
		t.Fatal(err)
	}
	again, ok, err := System{}.Lock(path)
	if err != nil || !ok {
		t.Fatalf("the lock is still taken: %v", err)
	}
	_ = again.Close()
}
