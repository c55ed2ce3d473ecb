package socket

import (
	"net"
	"syscall"
)

// IsAbandoned reports whether the client of a newly accepted connection started a TLS handshake and has since closed the
// connection, so that a response would never be read. It returns false for plaintext clients, which may half-close the
// connection and still read.
func IsAbandoned(conn net.Conn) (abandoned bool) {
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
	// If this fails, the connection is served normally and the error shows up there.
	_ = socket.Control(func(fd uintptr) {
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
