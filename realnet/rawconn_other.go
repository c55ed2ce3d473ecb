//go:build !linux || race

package realnet

import "net"

// newRawConn leaves a connection as it is. The race detector needs package syscall to learn that a read follows a write.
func newRawConn(conn net.Conn) net.Conn { return conn }
