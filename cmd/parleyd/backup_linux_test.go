package main

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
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
	wantNil(t, syscall.Unmount(n.dir, syscall.MNT_DETACH))
	n.start(n.data, remembered{"backups": n.dir})
	n.pass(day)
	if n.shows(day+time.Hour, "is not mounted at "+n.dir, ""); len(n.files()) != 1 {
		t.Errorf("below the mount point are %q", n.files())
	}
}

// Without a majority, and with a frozen server, backup create ends with a command that works as written. That backup has
// what the server has acknowledged.
func TestBackupWithoutMajority(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	s := cluster(t, 3)
	ada := realnettest.NewPerson("ada", "", s.addresses)
	defer ada.Close()
	ada.Signup(t)
	ada.Say(t, "ada", "the last word")
	s.level()
	s.kill(1)
	s.kill(2)
	realnettest.Until(t, "no leader", func() bool {
		return lookAtOne(t.Context(), s.addresses[0], realnet.ClusterKeys{}).Health == "no leader"
	})
	for _, why := range []string{"reaches no majority", "does not answer"} {
		dir := t.TempDir()
		c := creation{file: filepath.Join(dir, "ada's $backup"), data: s.dirs[0], patience: 50 * time.Millisecond, err: io.Discard}
		var exit *exitError
		if err := c.run(patient(t), stdio{nil, io.Discard, io.Discard}); !errors.As(err, &exit) || exit.code != exitNobody || !strings.Contains(err.Error(), why) {
			t.Fatalf("%v, want %q", err, why)
		}
		nothingIn(t, dir)
		_, args, _ := strings.Cut(exit.hint, "  parleyd ")
		hint := exec.Command("sh", "-c", `"$0" `+args, os.Args[0])
		hint.Env = parleyd().Env
		if said, err := hint.CombinedOutput(); err != nil || !strings.Contains(string(said), "message 1") || !strings.Contains(string(said), "may have more") {
			t.Errorf("%s: %v\n%s", exit.hint, err, said)
		}
		if _, err := os.Stat(c.file); err != nil {
			t.Error(err)
		}
		s.signal(0, syscall.SIGSTOP)
	}
}

// A backup into a closed pipe or onto a full disk fails, says so, and leaves no copy of the data behind.
func TestBackupToBrokenOutput(t *testing.T) {
	t.Parallel()
	s, scratch := found(t, 1), t.TempDir()
	r, closed, err := os.Pipe()
	wantNil(t, errors.Join(err, r.Close()))
	defer closed.Close()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	wantNil(t, err)
	defer full.Close()
	for why, out := range map[string]*os.File{"broken pipe": closed, "no space": full} {
		var said strings.Builder
		cmd := parleyd("backup", "create", "-", "--data", s.dirs[0], "--scratch", scratch)
		cmd.Stdout, cmd.Stderr = out, &said
		if err := cmd.Run(); cmd.ProcessState.ExitCode() != exitNo || !strings.Contains(said.String(), why) {
			t.Errorf("%v: %s, want %s", err, said.String(), why)
		}
		nothingIn(t, scratch)
	}
}
