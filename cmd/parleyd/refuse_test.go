package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// says runs parleyd and compares its exit code and a piece of what it prints on standard error, or anywhere if it works.
func says(t *testing.T, code int, text string, args ...string) {
	t.Helper()
	got, stdout, stderr := outcome(t, args...)
	if got != code || !strings.Contains(stderr+either(code == exitOK, stdout, ""), text) {
		t.Errorf("parleyd %s: code %d, want %d with %q, said\n%s%s", strings.Join(args, " "), got, code, text, stdout, stderr)
	}
}

// What is dangerous or makes no sense is refused, with the reason and what to do.
func TestRefusals(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 3)
	other := found(t, 3)
	empty := t.TempDir()
	says(t, exitUsage, "serve needs --data", "serve")
	says(t, exitUsage, "unknown flag", "serve", "--nonsense")
	says(t, exitUsage, "unknown command", "nonsense")
	says(t, exitUsage, "takes no argument", "serve", "nonsense")
	says(t, exitUsage, "they are n1, n2", "init", "--name", "ada", "--data", filepath.Join(empty, "x"))
	says(t, exitUsage, "want password or open", "init", "--name", "n1", "--auth", "secret", "--data", filepath.Join(empty, "x"))
	says(t, exitUsage, "not a cluster token", "init", "--name", "n2", "--cluster", "x", "--data", filepath.Join(empty, "x"))
	says(t, exitNo, "pipe the token in", "join", "--data", filepath.Join(empty, "x"))
	says(t, exitUsage, "both have address", "init", "--name", "n1", "--peers", "n1=a:1,n2=a:1", "--data", filepath.Join(empty, "x"))
	says(t, exitUsage, "is in the token already", "init", "--name", "n2", "--cluster", "x", "--auth", "open")
	says(t, exitConfig, "not a member", "init", "--name", "n9", "--data", filepath.Join(empty, "x"))
	says(t, exitConfig, "there is data already", "init", "--name", "n1", "--data", s.dirs[0])
	says(t, exitConfig, "holds no server", "serve", "--data", empty)
	says(t, exitNoQuorum, "no server answers", "status", "--data", s.dirs[0])
	if entries, err := os.ReadDir(empty); err != nil || len(entries) > 0 {
		t.Errorf("something was left behind: %v %v", entries, err)
	}

	// A store of another cluster under this server's name; a store that is gone; one in use.
	foreign := filepath.Join(t.TempDir(), "n1")
	copyTree(t, s.dirs[0], foreign)
	if err := os.RemoveAll(filepath.Join(foreign, "store")); err != nil {
		t.Fatal(err)
	}
	says(t, exitConfig, "no store", "serve", "--data", foreign)
	copyTree(t, filepath.Join(other.dirs[0], "store"), filepath.Join(foreign, "store"))
	says(t, exitConfig, "belongs to cluster", "serve", "--data", foreign)
	if err := os.Chmod(filepath.Join(foreign, "node.json"), 0o644); err != nil {
		t.Fatal(err)
	}
	says(t, exitConfig, "is open to others", "serve", "--data", foreign)
	s.startAll()
	s.leader()
	says(t, exitConfig, "in use", "serve", "--data", s.dirs[0], "--listen", "127.0.0.1:0")
}

// A server whose directory was wiped and made again under its old name has forgotten what it
// promised: the others do not listen to it, and go on without it.
func TestWipedDirectoryRefused(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 3, "--auth", "open", "--send-rate", "0")
	s.startAll()
	c := talk(t, s)
	c.say(10)
	s.level()
	victim := s.leader()
	s.signal(victim, syscall.SIGKILL)
	s.wait(victim)
	token := tokenOf(t, s.dirs[(victim+1)%3])
	if err := os.RemoveAll(s.dirs[victim]); err != nil {
		t.Fatal(err)
	}
	says(t, exitConfig, "holds no server", "serve", "--data", s.dirs[victim])
	says(t, 0, "made", "init", "--name", name(victim), "--data", s.dirs[victim], "--cluster", token)
	s.start(victim)
	s.refused(victim, "made anew")
	c.say(10)
	if leader := s.leader(); leader == victim {
		t.Errorf("%s leads, having forgotten everything", name(victim))
	}
	c.check(realnettest.NewFeed(c.bob))
}

// refused waits until a server has ended because others have seen more of its store.
func (s *servers) refused(i int, why string) {
	s.t.Helper()
	code, log := s.wait(i), s.running[i].Log.String()
	if code != exitDisk || !strings.Contains(log, why) || !strings.Contains(log, "hint: keep this server off") {
		s.t.Errorf("%s ended with %d, and did not say %q:\n%s", name(i), code, why, log)
	}
}

// An older copy of a server's directory is put back, and opened until its boot number gives nothing away. The
// server finds out from the others, ends, and does not start again; the others go on. With its newest directory it is back.
func TestRestoredDirectoryRefused(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 3, "--auth", "open", "--send-rate", "0")
	s.startAll()
	c := talk(t, s)
	c.say(10)
	victim := s.leader()
	s.signal(victim, syscall.SIGTERM)
	s.wait(victim)
	dir, older, newest := s.dirs[victim], filepath.Join(t.TempDir(), "older"), filepath.Join(t.TempDir(), "newest")
	copyTree(t, dir, older)
	s.start(victim)
	c.say(10)
	s.level()
	s.signal(victim, syscall.SIGKILL)
	s.wait(victim)

	move := func(from, to string) {
		t.Helper()
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	move(dir, newest)
	move(older, dir)
	for range 3 {
		says(t, 0, "", "verify", "--data", dir)
	}
	s.start(victim)
	s.refused(victim, "in another life")
	says(t, exitDisk, "restored from an older copy", "serve", "--data", dir)
	says(t, exitDisk, "nothing is condemned, because this server must not run again", "condemn", "--data", dir)
	c.say(10)

	move(dir, older)
	move(newest, dir)
	s.start(victim)
	s.level()
	c.check(realnettest.NewFeed(c.bob))
}

// A copy of a directory that is started beside the original ends, and the original does not.
func TestTwinRefused(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 3, "--auth", "open", "--send-rate", "0")
	twin := filepath.Join(t.TempDir(), "twin")
	copyTree(t, s.dirs[0], twin)
	s.startAll()
	c := talk(t, s)
	c.say(10)
	s.level()
	says(t, exitDisk, "runs twice", "serve", "--data", twin, "--listen", "127.0.0.1:0")
	c.say(10)
	s.level()
	c.check(realnettest.NewFeed(c.bob))
}

// A server of another cluster at a member's address is not listened to, and not listening.
func TestForeignPeerRefused(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 3, "--auth", "open")
	other := found(t, 3, "--auth", "open")
	s.start(0)
	s.start(1)
	s.leader()
	// n3 of the other cluster comes to the address of n3, and knows nobody else's.
	stranger := proctest.Start(t, parleyd("serve", "--data", other.dirs[2], "--listen", s.addresses[2]))
	realnettest.Until(t, "the refusal", func() bool {
		return strings.Contains(s.running[0].Log.String(), "another cluster") &&
			strings.Contains(stranger.Log.String(), "refused a peer")
	})
	s.leader()
}

func copyTree(t *testing.T, from, to string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(to, "node.json"), 0o600); err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
}

// tokenOf rebuilds the token from a founder's directory.
func tokenOf(t *testing.T, dir string) string {
	t.Helper()
	home, err := realnet.LoadHome(dir)
	if err != nil {
		t.Fatal(err)
	}
	return home.Token()
}

// After a disk has hung, the exit code is found without a look at it.
func TestHungDiskIsNotReadAgain(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, "node.json"), 0o600); err != nil { // to open it takes for ever
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- refuse(dir, &realnet.FatalError{Doing: "save", Err: realnet.ErrHung}) }()
	realnettest.Until(t, "the exit code", func() bool { return len(ended) > 0 })
	if exit, ok := errors.AsType[*exitError](<-ended); !ok || exit.code != exitDisk {
		t.Errorf("it ends with %v, want exit code %d", exit, exitDisk)
	}
}
