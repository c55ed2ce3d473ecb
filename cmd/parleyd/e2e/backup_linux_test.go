package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// Without a majority, and with a frozen server, backup create ends with a command that works as written. That backup
// has what the server has acknowledged.
func TestBackupWithoutMajority(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	s := cluster(t, 3)
	ada := realnettest.NewPerson("ada", "", s.Addresses)
	defer ada.Close()
	ada.Signup(t)
	ada.Say(t, "ada", "the last word")
	s.level()
	s.Kill(1)
	s.Kill(2)
	realnettest.Until(t, "no leader", func() bool {
		return status.AskOne(t.Context(), s.Addresses[0], trust.ClusterKeys{}).Health == "no leader"
	})
	for _, why := range []string{"cannot reach a majority", "not responding"} {
		dir := t.TempDir()
		file := filepath.Join(dir, "ada's $backup")
		code, _, stderr := outcome(t, "backup", "create", file, "--data", s.Dirs[0])
		what, remedy, _ := strings.Cut(stderr, "\nhint: ")
		if code != cli.ExitNoServer || !strings.Contains(what, why) {
			t.Fatalf("exit code %d, want %q in\n%s", code, why, stderr)
		}
		nothingIn(t, dir)
		_, args, _ := strings.Cut(remedy, "  parleyd ")
		hint := exec.Command("sh", "-c", `"$0" `+args, os.Args[0])
		hint.Env = parleyd().Env
		if said, err := hint.CombinedOutput(); err != nil || !strings.Contains(string(said), "may have newer data") {
			t.Errorf("%s: %v\n%s", remedy, err, said)
		}
		data, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(data), "the last word") {
			t.Errorf("the backup lacks the last message: %v", err)
		}
		s.Signal(0, syscall.SIGSTOP)
	}
}

// A backup into a closed pipe or onto a full disk fails, says so, and leaves no copy of the data behind.
func TestBackupToBrokenOutput(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1)
	scratch := t.TempDir()
	r, closed, err := os.Pipe()
	wantNil(t, errors.Join(err, r.Close()))
	defer closed.Close()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	wantNil(t, err)
	defer full.Close()
	for why, out := range map[string]*os.File{"broken pipe": closed, "no space": full} {
		var said strings.Builder
		cmd := parleyd("backup", "create", "-", "--data", s.Dirs[0], "--scratch", scratch)
		cmd.Stdout = out
		cmd.Stderr = &said
		if err := cmd.Run(); cmd.ProcessState.ExitCode() != cli.ExitNo || !strings.Contains(said.String(), why) {
			t.Errorf("%v: %s, want %s", err, said.String(), why)
		}
		nothingIn(t, scratch)
	}
}
