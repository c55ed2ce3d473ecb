package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A disk that does not answer for a while ends no process: the server says what failed, tries again, and goes on.
func TestADiskThatDoesNotAnswerIsTriedAgain(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1)
	unreadable := filepath.Join(s.Dirs[0], "seen.json")
	if err := os.Symlink("/proc/self/mem", unreadable); err != nil { // whose first bytes give EIO
		t.Fatal(err)
	}
	s.start(0)
	realnettest.Until(t, "a second try", func() bool {
		return strings.Count(s.Servers[0].Log.String(),
			"the server cannot read or write its data and will retry") >= 2
	})
	if log := s.Servers[0].Log.String(); !strings.Contains(log, "seen.json: input/output error") {
		t.Errorf("it does not say what failed:\n%s", log)
	}
	if err := os.Remove(unreadable); err != nil {
		t.Fatal(err)
	}
	s.leader()
}
