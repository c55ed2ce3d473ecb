package socket

import (
	"context"
	"net"
	"syscall"
)

// Dial makes a connection that ends when the other machine acknowledges nothing for 3 s. gRPC sees to that only for
// connections that it gets bare.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	const tcpUserTimeout = 18 // package syscall lacks it on some architectures
	d := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, 3000) // else keepalive ends it later
		})
	}}
	conn, err := d.DialContext(ctx, "tcp", address)
	return Raw(conn), err
}
