// Package httpbase contains the HTTP support shared by the web app's routes and the Web API: access to a request's
// connection, memory accounting, deadlines, responses, WebSocket pings and ticket encryption. It defines no routes.
package httpbase

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"

	"parley/realnet"
)

type connKey struct{}

// WithConn is for http.Server.ConnContext. StreamOf and ConnOf need it.
func WithConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// StreamOf is the connection of a request, with its TLS if it has that.
func StreamOf(r *http.Request) net.Conn { return r.Context().Value(connKey{}).(net.Conn) }

// ConnOf is the connection of a request, below any TLS.
func ConnOf(r *http.Request) *realnet.GatewayConn {
	c := StreamOf(r)
	if encrypted, ok := c.(*tls.Conn); ok {
		c = encrypted.NetConn()
	}
	return c.(*realnet.GatewayConn)
}

// HeldBytes counts a frame, a request or an answer against the server's buffers. Above that limit the server closes
// connections. Whatever a client can make large, and keep in memory by being slow, must be counted.
type HeldBytes struct {
	Conn  *realnet.GatewayConn
	count int
}

// Add counts so many more bytes.
func (h *HeldBytes) Add(bytes int) {
	h.count += bytes
	h.Conn.Hold(bytes)
}

// Write is for io.TeeReader. It keeps nothing.
func (h *HeldBytes) Write(b []byte) (int, error) {
	h.Add(len(b))
	return len(b), nil
}

// Release gives back all that was counted. Call it once.
func (h *HeldBytes) Release() { h.Conn.Hold(-h.count) }
