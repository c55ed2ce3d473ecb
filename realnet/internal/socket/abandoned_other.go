//go:build !linux

package socket

import "net"

// Abandoned cannot tell here whether a client has hung up behind bytes that are not read yet.
func Abandoned(net.Conn) bool { return false }
