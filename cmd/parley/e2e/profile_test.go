package e2e

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
)

// Two processes share a profile whatever their environments: cron has no XDG_RUNTIME_DIR, a terminal has one.
func TestProfileInTwoEnvironments(t *testing.T) {
	dir := t.TempDir()
	s, err := startServers(t, dir, 1, true, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.stop()
	run := func(runtime, stdin string, args ...string) (wait func() string) {
		cmd := parley(t, "", s.addresses(), args...)
		cmd.Env = append(cmd.Env, "HOME="+dir, "XDG_STATE_HOME=", "XDG_CONFIG_HOME=", "XDG_RUNTIME_DIR="+runtime)
		var out bytes.Buffer
		cmd.Stdin = strings.NewReader(stdin)
		cmd.Stdout = &out
		cmd.Stderr = &out
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return func() string {
			if err := cmd.Wait(); err != nil {
				t.Errorf("%q: %v\n%s", args, err, out.String())
			}
			return out.String()
		}
	}
	run("", "", "signup", "ada")()
	lines := strings.Repeat("line\n", 40)
	cron := run("", lines, "send", "-q", "ada", "--lines")
	run(filepath.Join(dir, "runtime"), lines, "send", "-q", "ada", "--lines")()
	cron()
	if n := strings.Count(run("", "", "history", "ada", "--limit", "0")(), "\n"); n != 80 {
		t.Errorf("%d messages, want 80", n)
	}
}
