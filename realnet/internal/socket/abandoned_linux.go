package socket

import (
	"net"
	"syscall"
)

// Abandoned says that the client of a new connection has begun a TLS handshake, and has hung up since. Nobody would
// read the answer. A client in clear text may close its side and still read, so it does not count.
func Abandoned(conn net.Conn) (abandoned bool) {
	const handshakeRecord = 22 // RFC 8446, section 5.1
	const closeWait = 8        // TCP_CLOSE_WAIT
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return false
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return false
	}
	_ = socket.Control(func(fd uintptr) { // after an error the connection is served, and fails there
		// This reads the first four bytes of struct tcp_info, which begins with the state.
		info, _ := syscall.GetsockoptInet4Addr(int(fd), syscall.IPPROTO_TCP, syscall.TCP_INFO)
		if info[0] == closeWait {
			var first [1]byte
			_, _, _ = syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK)
			abandoned = first[0] == handshakeRecord
		}
	})
	return abandoned
}
