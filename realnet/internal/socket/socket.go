// Package socket dials and accepts TCP connections, and reads and writes them past Go's scheduler where the system allows it.
package socket

import (
	"errors"
	"io"
	"syscall"
)

// HungUp says that the other end has closed a connection.
func HungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}
