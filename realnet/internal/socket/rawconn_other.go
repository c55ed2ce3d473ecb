//go:build !linux || race

package socket

import "net"

// Raw returns conn unchanged. Only Linux has a stable system call interface, and the race detector needs syscall.Read
// and syscall.Write to see that a write happens before the corresponding read.
func Raw(conn net.Conn) net.Conn { return conn }

// writeNonBlocking writes nothing on this platform, which leaves all writing to the BufferedConn's goroutine.
func writeNonBlocking(net.Conn, []byte) int { return 0 }
