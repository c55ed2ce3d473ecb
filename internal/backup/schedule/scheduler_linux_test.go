package schedule

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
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
	n.shows(0, "or the wrong disk", "")
	n.must(syscall.Unmount(n.dir, syscall.MNT_DETACH))
	n.start(n.data.Path, remembered.Settings{"backups": n.dir})
	n.pass(day)
	n.shows(day+time.Hour, "is not mounted at "+n.dir, "")
	if len(n.files()) != 1 {
		t.Errorf("below the mount point are %q", n.files())
	}
}

// A failed setup that runs as root leaves the other former locations readable by the server.
func TestFormerLocationsKeepTheirOwner(t *testing.T) {
	tier.Nightly(t, "disks")
	t.Parallel()
	const server = 12345
	n := newNights(t)
	if err := os.Chown(n.data.Path, server, server); err != nil {
		tier.Lacks(t, "root, to change a directory's owner: %v", err)
	}
	n.must(errors.Join(saveFormerFolder(n.data, "/old"), saveFormerFolder(n.data, "/new"), ForgetFormerFolder(n.data.Path, "/new")))
	info, err := os.Stat(filepath.Join(n.data.Path, FormerFoldersFile))
	n.must(err)
	if owner := info.Sys().(*syscall.Stat_t).Uid; owner != server || !slices.Equal(FormerLocations(n.data.Path), []string{"/old"}) {
		t.Errorf("user %d owns the list %q", owner, FormerLocations(n.data.Path))
	}
}
