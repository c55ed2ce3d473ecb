package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// The schedule outlasts a restart from another working directory, a start that is refused, and recover. It ends with
// --backups off.
func TestBackupScheduleOutlastsRestarts(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1)
	here := t.TempDir()
	data := s.Dirs[0]
	serve := func(wd, awaited string, flags ...string) {
		t.Helper()
		if s.Servers[0].Running() {
			s.Signal(0, syscall.SIGTERM)
			s.Wait(0)
		}
		cmd := parleyd(append([]string{"serve", "--data", data, "--ballast", "0"}, flags...)...)
		cmd.Dir = wd
		s.Servers[0] = nil
		s.Launch(0, cmd)
		s.AwaitText(0, awaited)
	}
	backups := func() []string {
		files, _ := filepath.Glob(filepath.Join(here, "b", "parley-*"))
		return files
	}
	serve(here, "backup created", "--backups", "b", "--backup-keep", "1")
	says(t, cli.ExitConfig, "", "serve", "--data", data, "--backups", "off")
	says(t, cli.ExitOK, "every day in ", "backup", "schedule", "--data", data)
	first := backups()
	s.Kill(0)
	says(t, cli.ExitOK, "", "recover", "--data", data)
	serve(t.TempDir(), "backup created")
	s.AwaitText(0, "backups are scheduled")
	if left := backups(); len(first) != 1 || len(left) != 2 || !slices.Contains(left, first[0]) {
		t.Errorf("before the recover there was %q, and after it %q", first, left)
	}
	serve(here, "backups are off", "--backups", "off")
	says(t, cli.ExitOK, "Backups are off on n1", "backup", "schedule", "--data", data)
	realnettest.Until(t, "status to say so", func() bool {
		code, out, _ := outcome(t, "status", "--data", data)
		return code == cli.ExitOK && strings.Contains(out, "Backups are off")
	})
}
