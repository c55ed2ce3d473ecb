package proctest

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/internal/sys/process"
)

// exitTimeout is how long a test waits for a process to exit. It only keeps a failing test from hanging.
const exitTimeout = 3 * time.Minute

// Result is the exit code and output of a finished program.
type Result struct {
	Code           int // -1 if killed by a signal
	Stdout, Stderr string
}

// Run runs cmd to completion. It fails the test only if cmd does not start.
func Run(t testing.TB, cmd *exec.Cmd) Result {
	t.Helper()
	var stdout, stderr strings.Builder
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return Result{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// Output runs a command that must succeed, and returns its standard output.
func Output(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	r := Run(t, cmd)
	if r.Code != 0 {
		t.Fatalf("%s: exit code %d\n%s%s", cmd, r.Code, r.Stdout, r.Stderr)
	}
	return r.Stdout
}

// CombinedOutput is like Output, but returns standard output and standard error together.
func CombinedOutput(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// Process is a program that runs in the background during a test.
type Process struct {
	Log *Log // stdout, and also stderr unless the command sets its own Stderr

	t       testing.TB
	cmd     *exec.Cmd
	child   *process.Process
	stopped atomic.Bool // the test has called Stop
}

// Start starts cmd and kills it when the test ends. If the test fails, the tail of the log is printed.
func Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	return StartAfter(t, nil, cmd)
}

// StartAfter is like Start, for a process that replaces previous and appends to its log. previous may be nil.
func StartAfter(t testing.TB, previous *Process, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{Log: new(Log), t: t, cmd: cmd}
	if previous != nil {
		p.Log = previous.Log
	}
	cmd.Stdout = p.Log
	if cmd.Stderr == nil {
		cmd.Stderr = p.Log
	}
	cmd.WaitDelay = 10 * time.Second // a child that outlives the process may keep its output open
	var err error
	p.child, err = process.Start(cmd)
	check(t, err)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() && previous == nil { // this cleanup runs last, so the log is complete
			t.Logf("%s said:\n%s", cmd, p.Log.Tail())
		}
	})
	return p
}

// Pid returns the process ID.
func (p *Process) Pid() int { return p.child.Pid }

// Running reports whether the process is still running. It returns false for a nil Process.
func (p *Process) Running() bool { return p != nil && p.child.Running() }

// Signal sends a signal, and fails the test if the process has exited.
func (p *Process) Signal(signal os.Signal) {
	p.t.Helper()
	check(p.t, p.child.Signal(signal))
}

// Wait waits for the process to exit. It returns the exit code, or -1 if the process was killed by a signal.
func (p *Process) Wait() int {
	p.t.Helper()
	select {
	case <-p.child.Exited():
	case <-time.After(exitTimeout):
		p.t.Fatalf("%s does not end", p.cmd)
	}
	return p.child.State().ExitCode()
}

// Stop sends a signal unless the process has exited, and then calls Wait.
func (p *Process) Stop(signal os.Signal) int {
	p.t.Helper()
	p.stopped.Store(true)
	if p.child.Signal(signal) != nil {
		_ = p.child.Signal(os.Kill) // Windows supports only Kill
	}
	return p.Wait()
}

// Interrupt calls Stop with SIGINT, as Ctrl+C would.
func (p *Process) Interrupt() int {
	p.t.Helper()
	return p.Stop(os.Interrupt)
}

// Kill calls Stop with SIGKILL.
func (p *Process) Kill() int {
	p.t.Helper()
	return p.Stop(os.Kill)
}

// Log collects a program's output. It is safe for concurrent use.
type Log struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write appends to the log.
func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// String returns the whole log.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Len returns the number of bytes in the log.
func (l *Log) Len() int { return len(l.String()) }

// Tail returns the end of the log, for use in a failure message.
func (l *Log) Tail() string {
	text := l.String()
	return text[max(0, len(text)-6000):]
}
