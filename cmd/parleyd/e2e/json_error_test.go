package e2e

import (
	"encoding/json"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// With --json, every error is a JSON object with a code.
func TestErrorsHaveAJSONCode(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	c.Leader()
	check := func(wantExit int, wantCode string, args ...string) {
		t.Helper()
		exit, _, stderr := outcome(t, append(args, "--json")...)
		var got struct{ Code, Msg string }
		err := json.Unmarshal([]byte(stderr), &got)
		if err != nil || exit != wantExit || got.Code != wantCode || got.Msg == "" {
			t.Errorf("%v exits with %d and prints %s", args, exit, stderr)
		}
	}
	check(cli.ExitNo, "E_NO_SUCH_USER", "user", "suspend", "nobody", "--data", c.Dir(0))
	check(cli.ExitUsage, "E_USAGE", "user", "suspend", "--data", c.Dir(0))
	check(cli.ExitConfig, "E_CONFIG", "user", "list", "--data", t.TempDir())
	c.Stop(0)
	check(cli.ExitNoServer, "E_UNREACHABLE", "user", "list", "--data", c.Dir(0))
}

// Retrying never helps with the directory of a removed server.
func TestHopelessCommandsAreNotRetried(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 3)
	s.startAll()
	removed := (s.leader() + 1) % 3
	says(t, cli.ExitOK, "Removed", "members", "remove", name(removed), "--data", s.Dirs[removed])
	realnettest.Until(t, "the removed server to exit", func() bool { return !operator.IsServerRunning(s.Dirs[removed]) })
	says(t, cli.ExitConfig, "cannot be used again", "user", "list", "--data", s.Dirs[removed])
}
