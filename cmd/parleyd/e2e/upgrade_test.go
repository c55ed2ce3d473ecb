package e2e

import (
	"fmt"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// The newest level is put in force by the server that runs in the directory. Who names another directory
// is told what is wrong.
func TestUpgrade(t *testing.T) {
	s := found(t, 1)
	says(t, cli.ExitUsage, "requires --data", "upgrade")
	says(t, cli.ExitConfig, "is not a Parley data directory", "upgrade", "--data", t.TempDir())
	says(t, cli.ExitNoServer, "start it: parleyd serve", "upgrade", "--data", s.Dirs[0])
	s.startAll()
	s.leader()
	for range 2 {
		if code, out, stderr := outcome(t, "upgrade", "--data", s.Dirs[0]); code != cli.ExitOK ||
			!strings.Contains(out, fmt.Sprintf("Feature level %d is active.", chat.NewestLevel)) {
			t.Errorf("%d %s%s", code, out, stderr)
		}
	}
}

// upgradableWithoutN3 starts three servers that know a level above the one in force, and stops the third.
func upgradableWithoutN3(t *testing.T) *realnettest.Cluster {
	c := realnettest.Start(t, realnettest.Options{Older: func(int) bool { return false }})
	c.Leader()
	for i := range 3 {
		c.Until("all to know of each other", func() bool {
			st := c.Status(i)
			return st != nil && len(st.GetBehind()) == 0
		})
	}
	c.Stop(2)
	return c
}

// A script's upgrade goes on without a server that is down, but warns.
func TestUpgradeWarnsOfServerThatIsDown(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := upgradableWithoutN3(t)
	o := operatorCLI{t: t, dir: c.Dir(c.Leader())}
	o.sees("upgrade --ask", cli.ExitNo, "not a terminal")
	for i := range 2 {
		code, out, stderr := outcome(t, "upgrade", "--data", o.dir)
		if code != cli.ExitOK || out != fmt.Sprintf("Feature level %d is active.\n", chat.NewestLevel) {
			t.Fatalf("%d %s%s", code, out, stderr)
		}
		if strings.Contains(stderr, "no response from n3") != (i == 0) {
			t.Errorf("run %d says %q", i+1, stderr)
		}
	}
}
