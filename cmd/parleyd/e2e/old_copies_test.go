package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

func (s *servers) awaitOldCopies(n int) {
	s.t.Helper()
	s.awaitStatus("the list of old copies", func(v *status.View) bool {
		return v.Health == "ok" && v.Erasure != nil && len(v.Erasure.OldCopies) == n
	})
}

// members remove and status name a removed server until its deletion is confirmed on any member.
func TestRemovedServerIsNamedUntilDeleted(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 3)
	s.level()
	says(t, cli.ExitNo, "n3 is not a removed server", "members", "confirm-deleted", "n3", "--data", s.Dirs[1])
	says(t, cli.ExitOK, "parleyd members confirm-deleted n3", "members", "remove", "n3", "--data", s.Dirs[0])
	s.vote(0, 1)
	s.awaitOldCopies(1)
	says(t, cli.ExitOK, "n3 was removed", "status", "--data", s.Dirs[0])
	s.on(1, "members", "confirm-deleted", "n3")
	s.awaitOldCopies(0)
}

// The old files of a recovery expire with the backups, but not those that a restored backup may lack.
func TestOldFilesOfARecoveryExpire(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 1)
	s.leader()
	backup := filepath.Join(t.TempDir(), "chat.backup")
	s.on(0, "backup", "create", backup)
	s.Kill(0)
	s.on(0, "recover", "--from", backup)
	s.on(0, "recover")
	dirs, err := serverdir.OldDirectories(s.Dirs[0])
	if err != nil || len(dirs) != 2 {
		t.Fatalf("kept %+v: %v", dirs, err)
	}
	s.start(0)
	s.awaitOldCopies(2)
	out := s.on(0, "status")
	if !strings.Contains(out, dirs[0].Path+", which never expires") || !strings.Contains(out, dirs[1].Path+", which expires") {
		t.Errorf("status says:\n%s", out)
	}

	s.Kill(0)
	s.Launch(0, parleyd("serve", "--data", s.Dirs[0], "--backups", t.TempDir(), "--backup-every", "1s", "--backup-keep", "2"))
	realnettest.Until(t, "the redundant files to expire", func() bool { return !cli.Exists(dirs[1].Path, "") })
	if _, err := os.Stat(dirs[0].Path); err != nil {
		t.Errorf("the files from before the restore are gone: %v", err)
	}
	s.awaitOldCopies(1)
}
