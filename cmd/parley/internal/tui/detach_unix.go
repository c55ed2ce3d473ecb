//go:build unix

package tui

import (
	"os/exec"
	"syscall"
)

// detach keeps a program from taking the terminal, and from ending with it.
func detach(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }
