//go:build !linux || race

package socket

import "net"

// Raw leaves a connection as it is. Only Linux has stable system calls, and the race detector needs syscall.Read and
// syscall.Write to learn that a read follows a write.
func Raw(conn net.Conn) net.Conn { return conn }

// writeAtOnce cannot know what a socket takes without waiting, so it leaves all to a Spiller's goroutine.
func writeAtOnce(net.Conn, []byte) int { return 0 }
