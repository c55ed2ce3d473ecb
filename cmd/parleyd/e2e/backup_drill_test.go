package e2e

import (
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A restored cluster that shares the live one's folder deletes none of its backups until confirm-restore, even if
// nothing else waits.
func TestDrillDoesNotDeleteLiveBackups(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	folder := t.TempDir()
	file := filepath.Join(t.TempDir(), "backup")
	s := found(t, 1)
	serve := func(i int) (backups []string) {
		s.Launch(i, parleyd("serve", "--data", s.Dirs[i], "--web", "off", "--ballast", "0", "--backups", folder))
		realnettest.Until(t, "a scheduled backup", func() bool {
			backups, _ = filepath.Glob(filepath.Join(folder, "*.backup"))
			return len(backups) > i
		})
		return backups
	}
	live := filepath.Base(serve(0)[0])
	o := operatorCLI{t: t, dir: s.Dirs[0]}
	o.sees("upgrade", cli.ExitOK, "")
	o.sees("backup create "+file, cli.ExitOK, "")

	const deletion = "backup delete --before-restore --yes"
	drill := s.machine()
	o.dir = s.Dirs[drill]
	o.sees("backup restore "+file+" --name n1 --peers n1="+s.Addresses[drill], cli.ExitOK, "")
	o.sees(deletion, cli.ExitNoServer, "nothing was deleted")
	serve(drill)
	o.sees(deletion, cli.ExitNo, "never delete them during a test restore")
	o.sees("backup delete --before-restore", cli.ExitOK, live)
	s.Kill(0)
	o.sees("confirm-restore --yes", cli.ExitOK, "Confirmed")
	o.sees(deletion, cli.ExitOK, live)
	if cli.Exists(folder, live) {
		t.Errorf("%s stays after the confirmation", live)
	}
}
