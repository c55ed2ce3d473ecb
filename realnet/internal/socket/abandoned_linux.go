package socket

import (
	"net"

	"golang.org/x/sys/unix"
)

// Abandoned says that the client of a new connection has begun a TLS handshake, and has hung up since. Nobody would
// read the answer. A client in clear text may close its side and still read, so it does not count.
func Abandoned(conn net.Conn) (abandoned bool) {
	const handshakeRecord = 22 // RFC 8446, section 5.1
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return false
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return false
	}
	_ = socket.Control(func(fd uintptr) { // after an error the connection is served, and fails there
		if n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0); n == 1 {
			var first [1]byte
			_, _, _ = unix.Recvfrom(int(fd), first[:], unix.MSG_PEEK)
			abandoned = first[0] == handshakeRecord
		}
	})
	return abandoned
}
