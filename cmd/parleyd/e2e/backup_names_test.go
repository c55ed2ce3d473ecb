package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/serverdir"
)

// Every command that reads a backup accepts a name from backup list. A file in the working directory takes precedence.
func TestListedBackupNamesAreAccepted(t *testing.T) {
	tier.Slow(t)
	s := newExportSite(t, 1)
	home, err := serverdir.LoadHome(s.o.dir)
	s.must(err)
	listed := fmt.Sprintf("parley-%.4x-n1-20260101T000000Z.backup", home.Cluster)
	folder := filepath.Join(s.o.dir, "backups")
	s.must(os.MkdirAll(folder, 0o700))
	s.newMember("ada").does(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#plans"}})
	s.o.sees("backup verify "+listed, cli.ExitNo, "no scheduled backup with that name")
	s.o.sees("backup create "+filepath.Join(folder, listed), cli.ExitOK, "")
	s.o.sees("backup list", cli.ExitOK, listed)

	s.o.sees("backup verify "+listed+" --files "+listed, cli.ExitOK, "Verified")
	s.o.sees("files import "+listed, cli.ExitOK, "")
	s.o.sees("room delete plans --confirm plans", cli.ExitOK, "")
	s.o.sees("room restore plans --owner ada --yes --from "+listed, cli.ExitOK, "Restored #plans")
	s.Stop(0)
	s.o.sees("verify --since "+listed, cli.ExitOK, "the backup")

	t.Setenv(cli.DataVariable, s.o.dir)
	says(t, cli.ExitOK, "Verified", "backup", "verify", listed)
	says(t, cli.ExitOK, "up to log entry", "backup", "restore", listed, "--name", "n1", "--data",
		filepath.Join(t.TempDir(), "n1"))

	t.Chdir(t.TempDir())
	s.must(os.WriteFile(listed, []byte("not a backup"), 0o600))
	s.o.sees("backup verify "+listed, cli.ExitNo, "nothing was changed")
}
