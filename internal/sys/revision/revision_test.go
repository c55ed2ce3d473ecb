package revision

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"parley/internal/testing/tier"
)

// A checkout has a commit, and only changes to tracked files make it modified.
func TestCheckoutStates(t *testing.T) {
	tier.Tool(t, "git")
	root := t.TempDir()
	git := func(args ...string) {
		options := []string{"-C", root, "-c", "user.name=Ada", "-c", "user.email=ada@example.com", "-c", "commit.gpgsign=false"}
		if out, err := exec.Command("git", append(options, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	if commit, _ := fromCheckout(root); commit != "" {
		t.Errorf("commit %q without a repository", commit)
	}
	git("init")
	git("commit", "--allow-empty", "-m", "first")
	if err := os.WriteFile(filepath.Join(root, "plan.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if commit, isModified := fromCheckout(root); len(commit) < 40 || isModified {
		t.Errorf("with an untracked file: commit %q, modified %t", commit, isModified)
	}
	git("add", "plan.json")
	if _, isModified := fromCheckout(root); !isModified {
		t.Error("an added file is not a modification")
	}
}
