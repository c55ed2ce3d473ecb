package proctest

import (
	"syscall"
	"testing"

	"parley/internal/testing/tier"
)

// SmallDisk mounts a tmpfs until the test ends, and returns its path. size uses tmpfs syntax, such as "1m".
func SmallDisk(t *testing.T, size string) string {
	t.Helper()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		tier.Lacks(t, "root, to mount a small disk: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}
