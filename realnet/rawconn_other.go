//go:build !linux || race

package realnet

import "net"

// newRawConn leaves a connection as it is. Only Linux has stable system calls, and the race detector needs syscall.Read and
// syscall.Write to learn that a read follows a write.
func newRawConn(conn net.Conn) net.Conn { return conn }
