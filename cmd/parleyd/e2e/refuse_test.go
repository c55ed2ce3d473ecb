package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// says runs parleyd and compares its exit code and a piece of what it prints on standard error, or anywhere if it works.
func says(t *testing.T, code int, text string, args ...string) {
	t.Helper()
	got, stdout, stderr := outcome(t, args...)
	if got != code || !strings.Contains(stderr+cli.Either(code == cli.ExitOK, stdout, ""), text) {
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
	says(t, cli.ExitUsage, "serve requires --data", "serve")
	says(t, cli.ExitUsage, "unknown flag", "serve", "--nonsense")
	says(t, cli.ExitUsage, "unknown command", "nonsense")
	says(t, cli.ExitUsage, "did you mean parleyd status?", "stauts")
	says(t, cli.ExitUsage, "unexpected argument", "serve", "nonsense")
	says(t, cli.ExitUsage, "use n1, n2", "init", "--name", "ada", "--data", filepath.Join(empty, "x"))
	says(t, cli.ExitUsage, "must be password or open", "init", "--name", "n1", "--auth", "secret", "--data", filepath.Join(empty, "x"))
	says(t, cli.ExitUsage, "invalid cluster token", "init", "--name", "n2", "--cluster", "x", "--data", filepath.Join(empty, "x"))
	says(t, cli.ExitNo, "pipe it to standard input", "join", "--data", filepath.Join(empty, "x"))
	says(t, cli.ExitUsage, "both have address", "init", "--name", "n1", "--peers", "n1=a:1,n2=a:1", "--data", filepath.Join(empty, "x"))
	says(t, cli.ExitUsage, "the token already sets", "init", "--name", "n2", "--cluster", "x", "--auth", "open")
	says(t, cli.ExitConfig, "not one of the cluster's servers", "init", "--name", "n9", "--data", filepath.Join(empty, "x"))
	says(t, cli.ExitConfig, "already contains a server", "init", "--name", "n1", "--data", s.Dirs[0])
	says(t, cli.ExitConfig, "To start the existing server, run parleyd serve --data ", "init", "--data", s.Dirs[0])
	says(t, cli.ExitConfig, "is not empty: it contains", "init", "--name", "n1", "--data", filepath.Dir(s.Dirs[0]))
	says(t, cli.ExitConfig, "is not a Parley data directory", "serve", "--data", empty)
	says(t, cli.ExitNoQuorum, "no server is responding", "status", "--data", s.Dirs[0])
	if entries, err := os.ReadDir(empty); err != nil || len(entries) > 0 {
		t.Errorf("something was left behind: %v %v", entries, err)
	}

	// A store of another cluster under this server's name; a store that is gone; one in use.
	foreign := filepath.Join(t.TempDir(), "n1")
	copyTree(t, s.Dirs[0], foreign)
	if err := os.RemoveAll(filepath.Join(foreign, "store")); err != nil {
		t.Fatal(err)
	}
	says(t, cli.ExitConfig, "no database", "serve", "--data", foreign)
	copyTree(t, filepath.Join(other.Dirs[0], "store"), filepath.Join(foreign, "store"))
	says(t, cli.ExitConfig, "belongs to cluster", "serve", "--data", foreign)
	if err := os.Chmod(filepath.Join(foreign, "node.json"), 0o644); err != nil {
		t.Fatal(err)
	}
	says(t, cli.ExitConfig, "other users can access it", "serve", "--data", foreign)
	s.startAll()
	s.leader()
	says(t, cli.ExitConfig, "in use", "serve", "--data", s.Dirs[0], "--listen", "127.0.0.1:0")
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
	s.Signal(victim, syscall.SIGKILL)
	s.Wait(victim)
	token := tokenOf(t, s.Dirs[(victim+1)%3])
	if err := os.RemoveAll(s.Dirs[victim]); err != nil {
		t.Fatal(err)
	}
	says(t, cli.ExitConfig, "is not a Parley data directory", "serve", "--data", s.Dirs[victim])
	says(t, 0, "Created", "init", "--name", name(victim), "--data", s.Dirs[victim], "--cluster", token)
	s.start(victim)
	s.refused(victim, "was recreated")
	c.say(10)
	if leader := s.leader(); leader == victim {
		t.Errorf("%s leads, having forgotten everything", name(victim))
	}
	c.check(realnettest.NewFeed(c.bob))
}

// refused waits until a server has ended because others have seen more of its store.
func (s *servers) refused(i int, why string) {
	s.t.Helper()
	code, log := s.Wait(i), s.Servers[i].Log.String()
	if code != cli.ExitDisk || !strings.Contains(log, why) || !strings.Contains(log, "hint: keep this server stopped") {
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
	s.Signal(victim, syscall.SIGTERM)
	s.Wait(victim)
	dir, older, newest := s.Dirs[victim], filepath.Join(t.TempDir(), "older"), filepath.Join(t.TempDir(), "newest")
	copyTree(t, dir, older)
	s.start(victim)
	c.say(10)
	s.level()
	s.Signal(victim, syscall.SIGKILL)
	s.Wait(victim)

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
	s.refused(victim, "a different copy of it")
	says(t, cli.ExitDisk, "restored from an older copy", "serve", "--data", dir)
	says(t, cli.ExitDisk, "no data was discarded, because this server must not run again", "condemn", "--data", dir)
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
	copyTree(t, s.Dirs[0], twin)
	s.startAll()
	c := talk(t, s)
	c.say(10)
	s.level()
	says(t, cli.ExitDisk, "is running twice", "serve", "--data", twin, "--listen", "127.0.0.1:0")
	s.untilCopyIsNamed("n1")
	if r, err := realnet.AskStatus(t.Context(), s.Addresses[1]); err != nil || len(r.GetWarnings()) > 0 {
		t.Errorf("a status without the secret has the warnings %q (%v), so its exit code changes", r.GetWarnings(), err)
	}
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
	stranger := proctest.Start(t, parleyd("serve", "--data", other.Dirs[2], "--listen", s.Addresses[2]))
	realnettest.Until(t, "the refusal", func() bool {
		return strings.Contains(s.Servers[0].Log.String(), "belongs to cluster") &&
			strings.Contains(stranger.Log.String(), "rejected a peer connection")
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
	home, err := serverdir.LoadHome(dir)
	if err != nil {
		t.Fatal(err)
	}
	return home.Token()
}

// Whatever ends a server or keeps it from starting has a remedy, and that is true for one server and for several. A disk
// that failed is told from a wrong directory.
func TestOpenError(t *testing.T) {
	several, alone := found(t, 3).Dirs[0], found(t, 1).Dirs[0]
	for _, c := range []struct {
		err            error
		code           int
		several, alone string
	}{
		{&sqlite.Refused{Reason: sqlite.Damaged, Hint: "leave it"}, cli.ExitDisk, "leave it", "no other server has the missing data"},
		{sqlite.RolledBack("older"), cli.ExitDisk, cli.UnknownMajorityRemedy, "parleyd backup create"},
		{&sqlite.Refused{Reason: sqlite.Newer, Hint: "use the newer one"}, cli.ExitConfig, "use the newer one", "use the newer one"},
		{&sqlite.Refused{Reason: sqlite.Missing, Hint: "init"}, cli.ExitConfig, "keep this server stopped", "backup restore"},
		{syscall.EROFS, cli.ExitConfig, "mount the file system read-write", "mount the file system read-write"},
		{syscall.EACCES, cli.ExitConfig, "chown", "chown"},
		{syscall.EPERM, cli.ExitConfig, "chattr -i", "chattr -i"},
		{syscall.EADDRINUSE, cli.ExitConfig, "--advertise", "--advertise"},
		{syscall.ENOSPC, cli.ExitDisk, "free some space", "free some space"},
		{syscall.EDQUOT, cli.ExitDisk, "raise the quota", "raise the quota"},
		{syscall.EMFILE, cli.ExitDisk, "ulimit -n", "ulimit -n"},
		{syscall.EIO, cli.ExitDisk, "the other servers keep working", "No other server has this data"},
		{&realnet.FatalError{Doing: "save", Err: errors.New("late")}, cli.ExitDisk, "the other servers keep working", "No other server has this data"},
		{&sqlite.Refused{Reason: sqlite.Newer, Hint: "or the file is damaged", MayBeCorrupt: true}, cli.ExitConfig, "--instead-of", "the file is damaged"},
		{&realnet.FatalError{Doing: "run the replica", Err: errors.New("raft: entry 9 has term 1 here and is committed")},
			cli.ExitDisk, "may hold the only copy", "may hold the only copy"},
		{errors.New("says it all"), cli.ExitConfig, "", ""},
	} {
		for dir, hint := range map[string]string{several: c.several, alone: c.alone} {
			var exit *cli.Error
			if err := cli.ExplainDataError(dir, fmt.Errorf("open: %w", c.err)); !errors.As(err, &exit) || exit.Code != c.code || !strings.Contains(exit.Hint, hint) {
				t.Errorf("%v: %+v", c.err, exit)
			}
		}
	}
}

func (s *servers) untilCopyIsNamed(of string) {
	s.t.Helper()
	realnettest.Until(s.t, "a status that names the copy", func() bool {
		_, _, said := outcome(s.t, "status", "--data", s.Dirs[1])
		return strings.Count(said, "a copy of "+of+" was started at ") == 1
	})
}
