package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

const nobody = 65534

// shared is a directory that other users may enter, with the program in it.
func shared(t *testing.T) (dir, program string) {
	t.Helper()
	if os.Getuid() != 0 {
		tier.Lacks(t, "root, to run the program as several users")
	}
	dir, err := os.MkdirTemp("", "parleyd-users-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	program = filepath.Join(dir, "parleyd")
	text, err := os.ReadFile(os.Args[0])
	if err := errors.Join(err, os.Chmod(dir, 0o755), os.WriteFile(program, text, 0o755)); err != nil {
		t.Fatal(err)
	}
	return dir, program
}

// as is a command that a user runs.
func as(user uint32, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "PARLEYD_TEST=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
	return cmd
}

// Whatever root does with a server's directory, everything in it belongs to the directory's owner, who can run the
// server. What a file system has in its root is not the server's: it stays root's, and keeps nobody from anything.
func TestRootLeavesADirectoryToItsOwner(t *testing.T) {
	tier.Nightly(t, "disks")
	dir, program := shared(t)
	data := filepath.Join(dir, "n1")
	if err := errors.Join(
		os.MkdirAll(filepath.Join(data, "lost+found"), 0o700), os.Chown(data, nobody, nobody),
	); err != nil {
		t.Fatal(err)
	}
	belongs := func(after string) {
		t.Helper()
		for name, what := range contents(t, data) {
			if strings.Contains(what, fmt.Sprintf(" %d ", nobody)) == (name == "lost+found") {
				t.Errorf("after %s: %s: %s", after, name, what)
			}
		}
	}
	s := serversIn(t, data)
	says(t, cli.ExitOK, "", "init", "--name", "n1", "--data", data, "--peers", "n1="+s.Addresses[0])
	belongs("init")
	for _, args := range [][]string{
		{"verify"}, {"log", "inspect"}, {"backup", "create", filepath.Join(dir, "b")}, {"verify", "--deep"},
	} {
		says(t, cli.ExitOK, "", append(args, "--data", data)...)
		belongs(strings.Join(args, " "))
	}
	s.Launch(0, as(0, program, "serve", "--data", data, "--ballast", "0"))
	realnettest.Until(t, "the last file of the search index to be the owner's", func() bool {
		info, err := os.Stat(filepath.Join(data, "search", "index.db-wal"))
		return err == nil && info.Sys().(*syscall.Stat_t).Uid == nobody
	})
	s.Kill(0)
	belongs("kill -9")
	for _, user := range []uint32{0, nobody} {
		s.Launch(0, as(user, program, "serve", "--data", data, "--ballast", "0"))
		s.leader()
		s.Signal(0, syscall.SIGTERM)
		if code := s.Wait(0); code != 0 {
			t.Errorf("as user %d it ended with %d: %s", user, code, s.Servers[0].Log.Tail())
		}
		belongs("serve")
	}
	if err := os.Chmod(filepath.Join(data, "store", "node.db"), 0); err != nil {
		t.Fatal(err)
	}
	if said, _ := as(nobody, program, "verify", "--data", data).CombinedOutput(); !strings.Contains(string(said),
		"permission denied") ||
		strings.Contains(string(said), "lost+found") {
		t.Errorf("a file cannot be read, and it says\n%s", said)
	}
}

// Who runs a server in a directory of somebody else's is told whose it is, who he is, and what helps.
func TestAnotherUsersDirectory(t *testing.T) {
	tier.Nightly(t, "disks")
	dir, program := shared(t)
	s := found(t, 1)
	data := filepath.Join(dir, "n1")
	copyTree(t, s.Dirs[0], data)
	own := func(paths ...string) {
		t.Helper()
		for _, path := range paths {
			if err := os.Chown(filepath.Join(data, path), nobody, nobody); err != nil {
				t.Fatal(err)
			}
		}
	}
	refused := func(want string, commands ...[]string) {
		t.Helper()
		for _, args := range commands {
			cmd := as(nobody, program, append(args, "--data", data)...)
			var said bytes.Buffer
			cmd.Stderr = &said
			_ = cmd.Run()
			if code := cmd.ProcessState.ExitCode(); code != cli.ExitConfig ||
				!strings.Contains(said.String(), want+" is owned by root, but parleyd is running as nobody") ||
				!strings.Contains(said.String(), "chown -R nobody "+data) {
				t.Errorf("%v: %d %s", args, code, said.String())
			}
		}
	}
	if err := os.Chmod(data, 0o700); err != nil {
		t.Fatal(err)
	}
	refused(data, []string{"serve"}, []string{"verify"}, []string{"backup", "create", "-"})
	own("", "node.json", "key.pem", "keys.json", "store", "store/LOCK")
	refused("node.db", []string{"serve"}, []string{"verify"})
}

// A mount point is filled, a disk that can only be read still gives a backup, and what cannot be is
// refused with a remedy.
func TestDirectoriesOfAllKinds(t *testing.T) {
	tier.Nightly(t, "disks")
	disk := proctest.SmallDisk(t, "8m")
	if err := os.Mkdir(filepath.Join(disk, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	elsewhere := t.TempDir()
	says(t, cli.ExitOK, "", "init", "--name", "n1", "--data", disk, "--peers", "n1=127.0.0.1:1")
	says(t, cli.ExitOK, "", "verify", "--data", disk)
	if err := syscall.Mount("tmpfs", disk, "tmpfs", syscall.MS_REMOUNT|syscall.MS_RDONLY, "size=8m"); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(elsewhere, "b")
	says(t, cli.ExitOK, "", "backup", "create", file, "--data", disk)
	says(t, cli.ExitConfig, "mount the file system read-write", "serve", "--data", disk)
	says(t, cli.ExitConfig, "mount the file system read-write",
		"init", "--name", "n1", "--data", filepath.Join(disk, "n2"))
	says(t, cli.ExitConfig, "choose another path for the backup",
		"backup", "create", filepath.Join(disk, "b"), "--data", disk)

	says(t, cli.ExitConfig, "mkdir -p", "backup", "create", filepath.Join(elsewhere, "none", "b"), "--data", disk)
	says(t, cli.ExitConfig, "is a file, not a directory", "backup", "create", filepath.Join(file, "b"), "--data", disk)
	says(t, cli.ExitConfig, "is a file, not a directory", "init", "--name", "n1", "--data", file)
	says(t, cli.ExitConfig, "is a file, not a directory",
		"backup", "restore", file, "--name", "n1", "--data", filepath.Join(file, "n1"))
	says(t, cli.ExitConfig, "is a file, not a directory", "serve", "--data", file)

	tiny := proctest.SmallDisk(t, "64k")
	says(t, cli.ExitDisk, "free some space", "init", "--name", "n1", "--data", filepath.Join(tiny, "n1"))
	says(t, cli.ExitDisk, "free some space", "backup", "restore", file, "--name", "n1", "--data", tiny)
	nothingIn(t, tiny)
}

// A server that may open too few files waits, says how many it may have, and still ends when it is told to.
func TestFewDescriptors(t *testing.T) {
	s := found(t, 1)
	server := parleyd("serve", "--data", s.Dirs[0])
	limited := exec.Command("sh", append([]string{"-c", `ulimit -n 12; exec "$@"`, "sh"}, server.Args...)...)
	limited.Env = server.Env
	s.Launch(0, limited)
	s.AwaitText(0, "run out of file descriptors (this process is limited to 12")
	s.Signal(0, syscall.SIGTERM)
	if code := s.Wait(0); code != 0 {
		t.Errorf("it ended with %d", code)
	}
	s.start(0)
	s.leader()
}
