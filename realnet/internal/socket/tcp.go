package socket

import (
	"net"
	"syscall"

	"parley/internal/host"
)

// tcpOf returns the TCP state of a connection from Dial, Raw or a listener. Other connections report zeros.
func tcpOf(conn net.Conn) host.TCP {
	switch c := conn.(type) {
	case host.TCP:
		return c
	case syscall.Conn:
		if socket, err := c.SyscallConn(); err == nil {
			return systemTCP{socket}
		}
	}
	return systemTCP{}
}

// systemTCP implements host.TCP for an operating system socket, which may be nil.
type systemTCP struct{ socket syscall.RawConn }
