package socket

import (
	"time"

	"golang.org/x/sys/unix"
)

func (t systemTCP) TCPState() (rtt, minRTT time.Duration, unacked int) {
	t.control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil || info.State == unix.BPF_TCP_CLOSE { // a reset connection keeps its count of bytes
			return
		}
		rtt = time.Duration(info.Rtt+info.Rttvar) * time.Microsecond
		minRTT = time.Duration(min(info.Min_rtt, info.Rtt)) * time.Microsecond
		queued, _ := unix.IoctlGetUint32(int(fd), unix.SIOCOUTQ)
		unacked = int(queued)
	})
	return rtt, minRTT, unacked
}

func (t systemTCP) SetAckTimeout(d time.Duration) {
	t.control(func(fd uintptr) {
		// If this fails, keepalive closes a dead connection later.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
	})
}

func (t systemTCP) control(f func(fd uintptr)) {
	if t.socket != nil {
		_ = t.socket.Control(f) // it fails only for a closed socket
	}
}
