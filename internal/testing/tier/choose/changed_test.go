package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// inSmallRepository runs a shell script in a new repository that has the real CI scripts and a few packages. The test
// of the package e2e runs the program in a subprocess, and doesn't import it.
func inSmallRepository(t *testing.T, script string) proctest.Result {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS("../../../../.ci")); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(tier.Tool(t, "bash"), "-ec", `
		write() { mkdir -p "$(dirname "$1")" && echo "$2" >"$1"; }
		app=realnet/web # a variable, so that .ci/slow-changed finds no mention of the real page here
		write go.mod 'module small'
		write cmd/parley/main.go 'package main; func main() {}'
		write cmd/parley/e2e/a_test.go 'package e2e; import ("os/exec"; "testing")
			func TestRuns(t *testing.T) { if exec.Command("go", "run", "..").Run() != nil { t.Fail() } }'
		write cmd/parley/e2e/b_test.go $'package e2e; import . "testing"\nfunc TestPin(*T) {\n// unpin\n}\nfunc TestSend(*T) {\n}'
		write docs/reference/parley.md '## parley pin'
		write core/a.go 'package core'
		write realnet/web/a.go 'package web; import _ "small/core"'
		write realnet/web/a_test.go 'package web'
		write $app/page/main.js ''
		write sim/outbox/a_test.go $'package outbox; import "testing"\nfunc TestA(*testing.T) {} // tier.Slow, '$app/page
		write internal/testing/policy/a_test.go 'package policy'
		git init -qb main && git add . && git -c user.name=a -c user.email=a@example.org commit -qm first
		`+script)
	cmd.Dir = dir
	flags := strings.ReplaceAll(os.Getenv("GOFLAGS"), "-count=1", "") // a full .ci/run disables the cache
	cmd.Env = append(os.Environ(), "GOFLAGS="+flags, "GIT_CONFIG_GLOBAL="+os.DevNull)
	return proctest.Run(t, cmd)
}

// --changed selects the steps, jobs and slow tests that cover a modified, deleted or untracked file.
func TestChangesSelectChecks(t *testing.T) {
	tier.Slow(t)
	const policy = "internal/testing/policy "
	const verbs = "cmd/parley/internal/verbs/"
	for script, want := range map[string]string{
		".ci/run --changed main --list":                                            "",
		"write $app/page/main.js x; .ci/run --changed main --list":                 "tests lint-js page slow",
		"rm cmd/parley/main.go; .ci/run --changed main --list":                     "tests generated vet lint-go promises slow",
		"write CI.yml x; .ci/nightly --changed":                                    "workflow",
		"echo >>.ci/webpush; .ci/nightly --changed main":                           "webpush",
		`write a_test.go 'tier.Nightly(t, "dns")'; .ci/nightly --changed main`:     "properties builds dns",
		"echo >>core/a.go; .ci/slow-changed --list main":                           policy + "realnet/web",
		"write $app/page/lib/state.js x; .ci/slow-changed --list main":             policy + "realnet/web sim/outbox",
		"write " + verbs + "pin.go 'package verbs'; .ci/slow-changed --list main":  policy + "except TestSend",
		"write " + verbs + "main.go 'package verbs'; .ci/slow-changed --list main": "internal/testing/policy",
		".ci/run --changed mian || echo $?":                                        "64",
	} {
		if r := inSmallRepository(t, script); r.Code != 0 || strings.Join(strings.Fields(r.Stdout), " ") != want {
			t.Errorf("%s: got %+v, want %q", script, r, want)
		}
	}
}

// --changed reuses a test's result, but not after a change to a program that the test builds in a subprocess.
func TestChangedReportsNoStalePass(t *testing.T) {
	tier.Slow(t)
	r := inSmallRepository(t, `
		write README.md new
		.ci/run --changed main tests >/dev/null
		.ci/run --changed main tests worlds
		write cmd/parley/main.go 'package main; func main() { panic(1) }'
		.ci/run --changed main tests`)
	for _, want := range []string{"e2e\t(cached)", "skipped: no change in core", "--- FAIL: TestRuns"} {
		if r.Code != 1 || !strings.Contains(r.Stdout, want) {
			t.Errorf("got %+v, want exit code 1 and %q", r, want)
		}
	}
}
