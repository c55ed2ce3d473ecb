//go:build !linux

package socket

import "net"

// IsAbandoned returns false, because this system can't detect a closed connection while unread data is pending.
func IsAbandoned(net.Conn) bool { return false }
