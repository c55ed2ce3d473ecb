//go:build unix

package main

import "syscall"

// freeze suspends the process, which leaves its connections open but unresponsive.
func (p *process) freeze() error { return p.cmd.Process.Signal(syscall.SIGSTOP) }

func (p *process) thaw() error { return p.cmd.Process.Signal(syscall.SIGCONT) }
