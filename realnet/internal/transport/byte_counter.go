package transport

import (
	"context"
	"net"
	"sync/atomic"

	grpcpeer "google.golang.org/grpc/peer"
)

// Received counts the bytes that a connection has read. gRPC delivers a message only once it is complete, and on a slow
// link that takes long enough to be mistaken for a dead connection.
type Received struct{ bytes atomic.Uint64 }

// Bytes returns the number of bytes read so far, or 0 if r is nil.
func (r *Received) Bytes() uint64 {
	if r == nil {
		return 0
	}
	return r.bytes.Load()
}

// ReceivedOn returns the byte counter of the connection that carries a client stream, or nil if it has none.
func ReceivedOn(stream context.Context) *Received {
	if p, ok := grpcpeer.FromContext(stream); ok {
		if a, ok := p.LocalAddr.(countedAddr); ok {
			return a.received
		}
	}
	return nil
}

// countedConn is a connection that counts the bytes that it reads.
type countedConn struct {
	net.Conn
	received Received
}

// countedAddr is a local address that carries the connection's byte counter. Addresses are the only connection details
// that gRPC exposes to streams regardless of the credentials in use.
type countedAddr struct {
	net.Addr
	received *Received
}

func (c *countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.bytes.Add(uint64(n))
	return n, err
}

func (c *countedConn) LocalAddr() net.Addr { return countedAddr{c.Conn.LocalAddr(), &c.received} }

// withByteCount adds a byte counter to conn, unless it already has one below its TLS layer. Counting below TLS is more
// precise, because TLS delivers only complete records.
func withByteCount(conn net.Conn) net.Conn {
	if _, ok := conn.LocalAddr().(countedAddr); ok {
		return conn
	}
	return &countedConn{Conn: conn}
}
