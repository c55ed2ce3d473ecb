//go:build unix

package tui

import (
	"os/exec"
	"syscall"
)

// detach runs cmd in a new session, so that it neither takes over the terminal nor exits when the terminal closes.
func detach(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }
