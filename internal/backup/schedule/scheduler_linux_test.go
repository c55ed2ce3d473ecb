package schedule

import (
	"syscall"
	"testing"
	"time"

	"parley/internal/server/remembered"
	"parley/internal/testing/tier"
)

// No backup goes below an empty mount point. A disk that is mounted over the folder gets backups, with a warning.
func TestBackupDiskIsNotMounted(t *testing.T) {
	tier.Nightly(t, "disks")
	t.Parallel()
	n := newNights(t)
	if err := syscall.Mount("tmpfs", n.dir, "tmpfs", 0, "size=1m"); err != nil {
		tier.Lacks(t, "root, to mount a small disk: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(n.dir, syscall.MNT_DETACH) })
	n.pass(time.Hour)
	n.shows(0, "Check that this is the right disk", "")
	n.must(syscall.Unmount(n.dir, syscall.MNT_DETACH))
	n.start(n.data.Path, remembered.Settings{"backups": n.dir})
	n.pass(day)
	n.shows(day+time.Hour, "is not mounted at "+n.dir, "")
	if len(n.files()) != 1 {
		t.Errorf("below the mount point are %q", n.files())
	}
}
