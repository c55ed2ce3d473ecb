package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"parley/cmd/internal/hinttest"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// follower does what hints say, with servers whose directories a shell must get in quotes.
type follower struct {
	*servers
	t    *testing.T
	fill map[string]string
}

func newFollower(t *testing.T, n int) *follower {
	t.Parallel()
	f := &follower{found(t, n), t, nil}
	for i, dir := range f.Dirs {
		f.Dirs[i] = dir + " of the team's chat"
		if err := os.Rename(dir, f.Dirs[i]); err != nil {
			t.Fatal(err)
		}
	}
	f.fill = map[string]string{"NAME": "n1", "FILE": filepath.Join(t.TempDir(), "a backup"),
		"NEW_DIR": filepath.Join(t.TempDir(), "new one"), "HOST:PORT": f.Addresses[0]}
	return f
}

// on runs a command for the first server, and gives all that it prints.
func (f *follower) on(code int, line string) string {
	f.t.Helper()
	return f.run(code, append(strings.Fields(line), "--data", f.Dirs[0]))
}

func (f *follower) run(code int, args []string) string {
	f.t.Helper()
	got, stdout, stderr := outcome(f.t, args...)
	if got != code {
		f.t.Fatalf("parleyd %q: exit %d, want %d\n%s%s", args, got, code, stdout, stderr)
	}
	return stdout + stderr
}

// follow runs a command that was printed. It must succeed.
func (f *follower) follow(printed, where string) string {
	f.t.Helper()
	return f.run(cli.ExitOK, hinttest.Command(f.t, printed, where, f.fill))
}

// serve starts the first server with the command that was printed.
func (f *follower) serve(printed string) {
	f.t.Helper()
	args := hinttest.Command(f.t, printed, "parleyd serve", nil)
	f.Launch(0, parleyd(args...))
	realnettest.Until(f.t, "the server to run", func() bool { return operator.IsServerRunning(args[len(args)-1]) })
}

// Each hint about a server that is stopped, or that refuses a command, leads on as it is printed.
func TestHintsOfOneServerWork(t *testing.T) {
	tier.Slow(t)
	f := newFollower(t, 1)
	start := f.on(cli.ExitNoQuorum, "status")
	if !strings.Contains(start, cli.MovedRemedy) {
		t.Errorf("status says nothing of new addresses:\n%s", start)
	}
	for line, code := range map[string]int{"status --only": cli.ExitNoQuorum, "user list": cli.ExitNoServer,
		"upgrade": cli.ExitNoServer, "lead n1": cli.ExitNoServer} {
		if got := hinttest.Command(
			t, f.on(code, line), "parleyd serve", nil,
		); !slices.Equal(got, []string{"serve", "--data", f.Dirs[0]}) {
			t.Errorf("%s says to run %q", line, got)
		}
	}
	f.serve(start)
	for _, c := range []struct {
		trouble     string
		code        int
		hint, gives string
	}{
		{"set colour", cli.ExitUsage, "parleyd set", "max-rooms"},
		{"user suspend nobody", cli.ExitNo, "parleyd user list", "NAME"},
		{"invite revoke 12345678", cli.ExitNo, "parleyd invite list", "no active invites."},
		{"set registration invite", cli.ExitOK, "parleyd invite", "parley"},
		{"set send-rate 0", cli.ExitOK, "", ""},
		{"set daily-bytes 2000000", cli.ExitOK, "parleyd set send-rate", "send-rate is 5"},
		{"members remove n1", cli.ExitNo, "parleyd invite server .* replaces", "paste this token"},
	} {
		printed := f.on(c.code, c.trouble)
		if c.hint == "" {
			continue
		}
		if got := f.follow(printed, c.hint); !strings.Contains(got, c.gives) {
			t.Errorf("after %s, %s prints:\n%s", c.trouble, c.hint, got)
		}
	}

	f.run(cli.ExitOK, []string{"backup", "create", f.fill["FILE"], "--data", f.Dirs[0]})
	f.Kill(0)
	if err := os.RemoveAll(filepath.Join(f.Dirs[0], "store")); err != nil {
		t.Fatal(err)
	}
	restored := f.follow(f.on(cli.ExitConfig, "serve"), "parleyd backup restore .* makes")
	f.serve(restored)
	f.follow(restored, "parleyd invite --no-code .* prints")
}

// Without a majority, status names all problems, and the hints about a recovery lead to a cluster that works.
func TestHintsWithoutMajorityWork(t *testing.T) {
	tier.Slow(t)
	f := newFollower(t, 3)
	f.serve(f.on(cli.ExitNoServer, "set"))
	printed := f.on(cli.ExitNoQuorum, "status")
	if !strings.Contains(printed, "n2 is not responding") {
		t.Errorf("status hides the problems:\n%s", printed)
	}
	f.Kill(0)
	recovered := f.on(cli.ExitOK, "recover")
	f.serve(recovered)
	f.follow(recovered, "parleyd invite server")
}

// What waits for a feature level works after the command of its hint.
func TestUpgradeHintWorks(t *testing.T) {
	tier.Slow(t)
	needsNewest := chat.ReleaseName{} // replace it and the command lines below when the newest level gets a command
	tier.NeedsCommandAtNewestLevel(t, chat.LevelOf(needsNewest), chat.NewestLevel)
	t.Parallel()
	older := true
	c := realnettest.Start(t, realnettest.Options{Size: 1, Older: func(int) bool { return older }})
	c.Leader()
	c.Stop(0)
	older = false
	c.Restart(0)
	f := &follower{serversAt(t, []string{c.Dir(0)}, nil), t, nil}
	f.follow(f.on(cli.ExitNo, "user release lea"), "parleyd upgrade --data")
	says(t, cli.ExitNo, "no deleted account had the name", "user", "release", "lea", "--data", c.Dir(0))
}

// A frozen server is not taken for a lost majority.
func TestFrozenServerIsNamed(t *testing.T) {
	tier.Nightly(t, "servers")
	tier.Again(t, "race")
	f := newFollower(t, 1)
	f.serve(f.on(cli.ExitNoServer, "set"))
	f.on(cli.ExitOK, "set")
	f.Signal(0, syscall.SIGSTOP)
	realnettest.Until(t, "the server to stop", func() bool {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", f.Servers[0].Pid()))
		return strings.Contains(string(stat), ") T ")
	})
	lines := []string{"set", "user list", "invite", "upgrade", "lead n1"}
	printed := make([]string, len(lines))
	var asking sync.WaitGroup
	for i, line := range lines {
		asking.Go(func() { _, _, printed[i] = outcome(t, append(strings.Fields(line), "--data", f.Dirs[0])...) })
	}
	asking.Wait()
	for i, text := range printed {
		if !strings.Contains(text, "running but not responding") || strings.Contains(text, "majority") {
			t.Errorf("%s says:\n%s", lines[i], text)
		}
	}
	f.Kill(0)
	f.serve(printed[0])
	f.on(cli.ExitOK, "set")
}
