package socket

import "syscall"

// endWithoutAcks has a connection end when the other machine acknowledges nothing for ackWithin. gRPC sees to that only for
// connections that it gets bare.
func endWithoutAcks(_, _ string, c syscall.RawConn) error {
	const tcpUserTimeout = 18 // package syscall lacks it on some architectures
	return c.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, int(ackWithin.Milliseconds())) // else keepalive ends it later
	})
}
