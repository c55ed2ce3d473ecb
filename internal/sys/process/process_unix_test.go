//go:build unix

package process

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"
)

func startScript(t *testing.T, script string, onLine func(line []byte)) *Process {
	t.Helper()
	cmd := exec.Command("sh", "-c", script)
	cmd.Stdout = LineWriter(onLine)
	p, err := StartAttached(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Kill() })
	return p
}

// Stop closes standard input, and returns after all of the output has been delivered in whole lines.
func TestStopClosesStdin(t *testing.T) {
	var lines []string
	p := startScript(t, `printf a; cat; printf 'b\nc\n'`, func(line []byte) { lines = append(lines, string(line)) })
	if !p.Running() {
		t.Error("the process exited before Stop")
	}
	if err := p.Stop(time.Minute); err != nil || p.Running() || !slices.Equal(lines, []string{"ab", "c"}) {
		t.Errorf("Stop returned %v with the lines %q, and Running is %t", err, lines, p.Running())
	}
}

// Stop kills a process that doesn't exit in time.
func TestStopKillsFrozenProcess(t *testing.T) {
	p := startScript(t, "read line", nil)
	if err := p.Freeze(); err != nil {
		t.Fatal(err)
	}
	if err := p.Stop(10 * time.Millisecond); err == nil || p.State().Exited() {
		t.Errorf("Stop returned %v with the state %v, want a kill", err, p.State())
	}
}

// Kill reports the exit code of a process that has already exited.
func TestKillReportsEarlierExit(t *testing.T) {
	p := startScript(t, "exit 3", nil)
	<-p.Exited()
	if err := p.Signal(os.Interrupt); !errors.Is(err, os.ErrProcessDone) {
		t.Errorf("Signal returned %v, want %v", err, os.ErrProcessDone)
	}
	if err := p.Kill(); err == nil || p.State().ExitCode() != 3 {
		t.Errorf("Kill returned %v with the state %v, want exit code 3", err, p.State())
	}
}
