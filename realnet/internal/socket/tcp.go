package socket

import (
	"net"
	"syscall"

	"parley/internal/sys/host"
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

// SentBytes returns how many bytes TCP has transmitted on a connection from Dial, and how many of those had to be
// transmitted again. Both are 0 if the system does not count them.
func SentBytes(conn net.Conn) (sent, lost int64) {
	if watched, is := conn.(*watchedConn); is {
		conn = watched.Conn
	}
	system, _ := tcpOf(conn).(systemTCP)
	return system.sentBytes()
}
