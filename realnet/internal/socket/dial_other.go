//go:build !linux

package socket

import (
	"context"
	"net"
)

// Dial makes a connection.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
