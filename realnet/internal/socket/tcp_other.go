//go:build !linux

package socket

import "time"

// TCPState returns zeros on this system, so timeouts grow only after they have expired.
func (systemTCP) TCPState() (rtt, minRTT time.Duration, unacked int) { return 0, 0, 0 }

// SetAckTimeout does nothing on this system, where keepalives detect dead connections instead.
func (systemTCP) SetAckTimeout(time.Duration) {}

func (systemTCP) sentBytes() (sent, lost int64) { return 0, 0 }
