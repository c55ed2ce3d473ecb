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

// WithConn stores the connection in ctx for StreamOf and ConnOf. Use it as http.Server.ConnContext.
func WithConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// StreamOf returns a request's connection, including its TLS layer if it has one.
func StreamOf(r *http.Request) net.Conn { return r.Context().Value(connKey{}).(net.Conn) }

// ConnOf returns a request's underlying connection, without any TLS layer.
func ConnOf(r *http.Request) *realnet.GatewayConn {
	c := StreamOf(r)
	if encrypted, ok := c.(*tls.Conn); ok {
		c = encrypted.NetConn()
	}
	return c.(*realnet.GatewayConn)
}

// HeldBytes charges a frame, request or response to the server's buffer limit, above which the server closes
// connections. Anything that a client can make large and keep in memory by being slow must be charged.
type HeldBytes struct {
	Conn  *realnet.GatewayConn
	count int
}

// Add charges additional bytes.
func (h *HeldBytes) Add(bytes int) {
	h.count += bytes
	h.Conn.ChargeMemory(bytes)
}

// Write charges len(b) bytes and discards b, for use with io.TeeReader.
func (h *HeldBytes) Write(b []byte) (int, error) {
	h.Add(len(b))
	return len(b), nil
}

// Release releases all charged bytes. Call it only once.
func (h *HeldBytes) Release() { h.Conn.ChargeMemory(-h.count) }
