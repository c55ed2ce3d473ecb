package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	lin "parley/linearizability"
)

// When the system kills a judge that took too much memory, a sentence says so.
func TestCheckWithoutMemory(t *testing.T) {
	cmd := parley(t, t.TempDir(), nil, "check", "-")
	in, err := cmd.StdinPipe()
	ok(t, err)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	ok(t, cmd.Start())
	for killed := false; !killed; {
		processes, err := filepath.Glob("/proc/[0-9]*/stat")
		ok(t, err)
		for _, file := range processes {
			stat, _ := os.ReadFile(file)                  // PID (NAME) STATE PARENT …
			_, rest, _ := strings.Cut(string(stat), ") ") // it may be gone by now
			if f := strings.Fields(rest); len(f) > 1 && f[1] == strconv.Itoa(cmd.Process.Pid) {
				env, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "environ"))
				// Go tries out pidfd with a child of its own
				if !strings.Contains(string(env), "PARLEY_CHECKS_APART=1") {
					continue
				}
				judge, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
				ok(t, errors.Join(err, syscall.Kill(judge, syscall.SIGKILL)))
				killed = true
			}
		}
	}
	var exit *exec.ExitError
	if err := cmd.Wait(); !errors.As(err, &exit) || exit.ExitCode() != lin.Unknown.ExitCode() {
		t.Errorf("ended with %v", err)
	}
	if !strings.HasPrefix(stderr.String(), "parley: not enough memory to check -\n") {
		t.Errorf("stderr: %s", stderr.String())
	}
	in.Close()
}
