package policy

import (
	"os/exec"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// Every CI step and nightly job declares the paths that it covers, and each path matches a file.
func TestCoveredPathsExist(t *testing.T) {
	tier.Slow(t)
	git := tier.Tool(t, "git")
	for _, script := range []string{".ci/run", ".ci/nightly"} {
		hasPaths := map[string]bool{}
		isChecked := map[string]bool{}
		for line := range strings.Lines(proctest.Output(t, exec.Command(script, "--paths"))) {
			step, path, _ := strings.Cut(strings.TrimSpace(line), " ")
			path = strings.TrimPrefix(path, ":!")
			hasPaths[step] = true
			if !isChecked[path] && proctest.Output(t, exec.Command(git, "ls-files", "--", path)) == "" {
				t.Errorf("%s: %s covers %s, which matches no file", script, step, path)
			}
			isChecked[path] = true
		}
		for step := range strings.FieldsSeq(proctest.Output(t, exec.Command(script, "--list"))) {
			if !hasPaths[step] {
				t.Errorf("%s: %s has no line that starts with covers", script, step)
			}
		}
	}
}
