package socket

import (
	"time"

	"golang.org/x/sys/unix"
)

func (t systemTCP) TCPState() (rtt, minRTT time.Duration, unacked int) {
	t.control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil || info.State == unix.BPF_TCP_CLOSE { // a reset connection still reports its queued bytes
			return
		}
		rtt = time.Duration(info.Rtt+info.Rttvar) * time.Microsecond
		minRTT = time.Duration(min(info.Min_rtt, info.Rtt)) * time.Microsecond
		queued, _ := unix.IoctlGetUint32(int(fd), unix.SIOCOUTQ)
		unacked = int(queued)
	})
	return rtt, minRTT, unacked
}

// sentBytes implements SentBytes. It doesn't use the retransmission counter, which misses packets that the local
// firewall drops.
func (t systemTCP) sentBytes() (sent, lost int64) {
	t.control(func(fd uintptr) {
		queued, _ := unix.IoctlGetUint32(int(fd), unix.SIOCOUTQ)
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}
		inFlight := max(0, int64(queued)-int64(info.Notsent_bytes))
		sent = int64(info.Bytes_sent)
		lost = max(0, sent-int64(info.Bytes_acked)-inFlight)
	})
	return sent, lost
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
