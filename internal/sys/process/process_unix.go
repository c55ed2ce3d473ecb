//go:build unix

package process

import "syscall"

// OwnGroup returns the attributes for a process that runs in its own process group. Ctrl+C then reaches only the
// parent, which can stop its children in order.
func OwnGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// Freeze suspends the process, which leaves its connections open but unresponsive.
func (p *Process) Freeze() error { return p.Signal(syscall.SIGSTOP) }

// Thaw resumes a frozen process.
func (p *Process) Thaw() error { return p.Signal(syscall.SIGCONT) }
