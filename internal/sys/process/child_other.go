//go:build !linux

package process

import "os/exec"

// BoundOutput is like cmd.CombinedOutput, but on Linux the child is killed if this process dies.
func BoundOutput(cmd *exec.Cmd) ([]byte, error) { return cmd.CombinedOutput() }
