//go:build !unix

package process

import (
	"errors"
	"syscall"
)

// OwnGroup returns nil, because only Unix has process groups.
func OwnGroup() *syscall.SysProcAttr { return nil }

// Freeze returns [errors.ErrUnsupported].
func (p *Process) Freeze() error { return errors.ErrUnsupported }

// Thaw returns [errors.ErrUnsupported].
func (p *Process) Thaw() error { return errors.ErrUnsupported }
