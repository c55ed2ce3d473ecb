//go:build !linux

package socket

import "syscall"

// endWithoutAcks leaves that to keepalive.
func endWithoutAcks(_, _ string, _ syscall.RawConn) error { return nil }
