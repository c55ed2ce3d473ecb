package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// Commands find the server in ./parley-data or $PARLEYD_DATA, and status then has the details. Commands about one
// server's files do not choose among several, and those that give data up never guess.
func TestCommandsFindTheirDirectory(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	c.Leader()
	here := t.TempDir()
	elsewhere := t.TempDir()
	link := func(name string) {
		if err := os.MkdirAll(filepath.Join(here, "parley-data"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(c.Dir(0), filepath.Join(here, "parley-data", name)); err != nil {
			tier.Lacks(t, "symbolic links: %v", err)
		}
	}
	says := func(dir, data string, code int, want string, args ...string) {
		t.Helper()
		cmd := parleyd(args...)
		cmd.Env = append(cmd.Environ(), cli.DataVariable+"="+data)
		cmd.Dir = dir
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Errorf("%v: %v, want %d and %q:\n%s", args, cmd.ProcessState, code, want, out)
		}
	}
	link("n1")
	details := `"version":"` + realnet.BuildVersion()
	says(here, "", cli.ExitOK, details, "status", "--json")
	says(elsewhere, c.Dir(0), cli.ExitOK, details, "status", "--json", "--only")
	says(here, "", cli.ExitOK, details, "status", "--json", "--server", c.Addresses()[0])
	says(elsewhere, "", cli.ExitOK, "erasure progress, run parleyd status --",
		"status", "--server", c.Addresses()[0])
	says(here, "", cli.ExitOK, "", "backup", "create", filepath.Join(elsewhere, "backup"))

	c.Stop(0)
	says(elsewhere, c.Dir(0), cli.ExitNoQuorum, "start it: parleyd serve --data "+c.Dir(0), "status")
	says(here, "", cli.ExitNoServer, "start it: parleyd serve --data "+filepath.Join("parley-data", "n1"), "user", "list")
	says(here, "", cli.ExitOK, "", "verify")
	says(here, "", cli.ExitOK, "", "log", "inspect")
	says(here, c.Dir(0), cli.ExitUsage, "--data", "condemn")
	link("n2")
	says(here, "", cli.ExitUsage, "several data directories", "verify")
	says(here, "", cli.ExitUsage, "--only checks one server", "status", "--only")
}
