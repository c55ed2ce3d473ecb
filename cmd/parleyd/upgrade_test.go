package main

import (
	"fmt"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
)

// The newest level is put in force by the server that runs in the directory. Who names another directory is told what is wrong.
func TestUpgrade(t *testing.T) {
	s := found(t, 1)
	says(t, cli.ExitUsage, "needs --data", "upgrade")
	says(t, cli.ExitConfig, "holds no server", "upgrade", "--data", t.TempDir())
	says(t, cli.ExitNobody, "start it: parleyd serve", "upgrade", "--data", s.dirs[0])
	s.startAll()
	s.leader()
	for range 2 {
		if code, out, stderr := outcome(t, "upgrade", "--data", s.dirs[0]); code != cli.ExitOK || !strings.Contains(out, fmt.Sprintf("feature level %d is in force", chat.NewestLevel)) {
			t.Errorf("%d %s%s", code, out, stderr)
		}
	}
}
