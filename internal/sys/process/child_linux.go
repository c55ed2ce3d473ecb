package process

import (
	"os/exec"
	"runtime"
	"syscall"
)

// BoundOutput is like cmd.CombinedOutput, but on Linux the child is killed if this process dies.
func BoundOutput(cmd *exec.Cmd) ([]byte, error) {
	// The kernel sends the signal when the thread that started the child exits.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd.CombinedOutput()
}
