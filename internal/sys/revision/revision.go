// Package revision identifies the source code of the running program. Simulator reports need it because a seed
// reproduces a run only at the same commit.
package revision

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
)

// Describe returns text such as "commit 0123456789ab (modified) go1.26.8". It omits the commit if that is unknown.
func Describe() string {
	commit, isModified := fromBuildInfo()
	if commit == "" && isBuiltOnDemand() {
		_, self, _, _ := runtime.Caller(0)
		commit, isModified = fromCheckout(strings.TrimSuffix(self, "internal/sys/revision/revision.go"))
	}
	if len(commit) < 12 {
		return runtime.Version()
	}
	if isModified {
		return "commit " + commit[:12] + " (modified) " + runtime.Version()
	}
	return "commit " + commit[:12] + " " + runtime.Version()
}

func fromBuildInfo() (commit string, isModified bool) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "", false
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			commit = s.Value
		case "vcs.modified":
			isModified = s.Value == "true"
		}
	}
	return commit, isModified
}

// isBuiltOnDemand reports whether go test or go run started this program. They record no commit, but have just built
// the program from the checkout. Any other program may be older than the checkout.
func isBuiltOnDemand() bool {
	program, err := os.Executable()
	cache := os.Getenv("GOCACHE")
	return err == nil && (strings.Contains(program, "go-build") || (cache != "" && strings.HasPrefix(program, cache)))
}

// fromCheckout asks Git about the checkout whose top directory is root. Untracked files don't count as modifications,
// because they are usually saved plans and reports.
func fromCheckout(root string) (commit string, isModified bool) {
	if _, err := os.Stat(filepath.Join(root, ".git")); err != nil {
		return "", false
	}
	head, err := exec.Command("git", "-C", root, "rev-parse", "HEAD").Output()
	if err != nil {
		return "", false
	}
	changes, err := exec.Command("git", "-C", root, "--no-optional-locks", "status", "--porcelain", "-uno").Output()
	if err != nil {
		return "", false
	}
	return strings.TrimSpace(string(head)), len(changes) > 0
}
