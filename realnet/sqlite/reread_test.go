//go:build linux && (amd64 || arm64)

package sqlite_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"unsafe"

	"parley/internal/testing/tier"
	"parley/realnet/sqlite"
)

// After a failure a start reads from the disk, not from the system's memory.
func TestReread(t *testing.T) {
	path := filepath.Join(dirOnDisk(t), "x")
	if err := os.WriteFile(path, make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	if cached(t, path) == 0 {
		tier.Lacks(t, "a file system with a page cache")
	}
	if err := sqlite.Reread(path); err != nil {
		t.Fatal(err)
	}
	if n := cached(t, path); n > 0 {
		t.Errorf("%d pages are still in memory", n)
	}
}

// dirOnDisk returns a temporary directory that is not in memory, as /tmp is on many systems.
func dirOnDisk(t *testing.T) string {
	const tmpfs = 0x01021994
	for _, parent := range []string{os.TempDir(), "/var/tmp"} {
		var st syscall.Statfs_t
		if syscall.Statfs(parent, &st) == nil && st.Type != tmpfs {
			t.Setenv("TMPDIR", parent)
			return t.TempDir()
		}
	}
	tier.Lacks(t, "a TMPDIR on a disk")
	return ""
}

// cached counts the pages of a file of 1 MiB that are in memory.
func cached(t *testing.T, path string) (n int) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := syscall.Mmap(int(f.Fd()), 0, 1<<20, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Munmap(b)
	pages := make([]byte, len(b)/os.Getpagesize())
	if _, _, errno := syscall.Syscall(syscall.SYS_MINCORE, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), uintptr(unsafe.Pointer(&pages[0]))); errno != 0 {
		t.Fatal(errno)
	}
	for _, p := range pages {
		n += int(p & 1)
	}
	return n
}
