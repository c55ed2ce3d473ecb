//go:build !linux

package socket

import "net"

// Abandoned returns false, because this system can't detect a closed connection while unread data is pending.
func Abandoned(net.Conn) bool { return false }
