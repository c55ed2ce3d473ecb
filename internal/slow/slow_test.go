package slow

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// A slow test is skipped by a plain run, and runs with any -run that matches it.
func TestRunChoosesSlowTests(t *testing.T) {
	if os.Getenv("SLOW_CHILD") != "" {
		Test(t)
		return
	}
	for flag, want := range map[string]string{"-test.run=": "--- SKIP", "-test.run=.": "--- PASS"} {
		child := exec.Command(os.Args[0], "-test.v", flag)
		child.Env = append(os.Environ(), "SLOW_CHILD=1")
		if out, err := child.Output(); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("with %s: %v\n%s\nwant %s", flag, err, out, want)
		}
	}
}
