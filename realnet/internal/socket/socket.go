// Package socket dials and accepts TCP connections. Where the platform allows it, reads and writes use raw system calls
// that bypass Go's scheduler.
package socket

import (
	"errors"
	"io"
	"syscall"
)

// HungUp reports whether err means that the remote end closed the connection.
func HungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}
