//go:build !linux

package aged

import (
	"errors"
	"os"
	"os/exec"
)

func startInTerminal(*exec.Cmd) (*os.File, error) { return nil, errors.ErrUnsupported }
