// Package process starts, signals and waits for child processes. The development cluster, the demo, the benchmarks, the
// chaos test and the test harness all run their servers with it.
//
// [exec.Cmd.Wait] blocks and may be called only once, but a supervisor must notice an exit at any time. Each [Process]
// therefore has a goroutine that waits for it, and any number of callers can observe the result.
package process

import (
	"io"
	"os"
	"os/exec"
	"time"
)

// Process is one run of a program. It is safe for concurrent use.
type Process struct {
	Pid int // the process ID, which the system may reuse after the exit

	cmd    *exec.Cmd
	stdin  io.Closer     // nil unless StartAttached started the process
	exited chan struct{} // closed when the process has exited and its output has been copied
	err    error         // the result of cmd.Wait, set before exited is closed
}

// Start starts cmd in the background. Don't use cmd.StdoutPipe or cmd.StderrPipe, because they are closed on exit even
// if they contain unread output. Use [LineWriter] instead.
func Start(cmd *exec.Cmd) (*Process, error) {
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{Pid: cmd.Process.Pid, cmd: cmd, exited: make(chan struct{})}
	go func() { // Wait waits for this goroutine
		p.err = cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

// StartAttached is like Start, for a program that exits when its standard input is closed. The system closes the pipe
// if this process dies, so the program never outlives it.
func StartAttached(cmd *exec.Cmd) (*Process, error) {
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	p, err := Start(cmd)
	if err != nil {
		return nil, err
	}
	p.stdin = stdin
	return p, nil
}

// Exited returns a channel that is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Running reports whether the process has yet to exit.
func (p *Process) Running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// Wait waits for the process to exit, and returns the result of [exec.Cmd.Wait].
func (p *Process) Wait() error {
	<-p.exited
	return p.err
}

// State waits for the process to exit, and returns its exit status and resource usage.
func (p *Process) State() *os.ProcessState {
	<-p.exited
	return p.cmd.ProcessState
}

// Signal sends a signal without waiting. It returns [os.ErrProcessDone] if the process has exited.
func (p *Process) Signal(signal os.Signal) error { return p.cmd.Process.Signal(signal) }

// Kill kills the process unless it has exited, and then calls Wait.
func (p *Process) Kill() error {
	_ = p.Signal(os.Kill) // Wait reports an earlier exit
	return p.Wait()
}

// CloseStdin asks a process from [StartAttached] to exit, without waiting.
func (p *Process) CloseStdin() {
	_ = p.stdin.Close() // an earlier exit has already closed it
}

// Stop calls CloseStdin and then Wait. It kills the process if it is still running after timeout.
func (p *Process) Stop(timeout time.Duration) error {
	p.CloseStdin()
	select {
	case <-p.exited:
		return p.err
	case <-time.After(timeout):
		return p.Kill()
	}
}
