package transport

import (
	"context"
	"net"
	"sync/atomic"

	grpcpeer "google.golang.org/grpc/peer"
)

// Received counts the bytes that a connection has read. gRPC tells of a message only when all of it is there, and on a
// slow line that takes long enough to look like silence.
type Received struct{ bytes atomic.Uint64 }

// Bytes is the count so far; 0 for nil.
func (r *Received) Bytes() uint64 {
	if r == nil {
		return 0
	}
	return r.bytes.Load()
}

// ReceivedOn finds the count for the connection of a client's stream; nil if it has none.
func ReceivedOn(stream context.Context) *Received {
	if p, ok := grpcpeer.FromContext(stream); ok {
		if a, ok := p.LocalAddr.(countedAddr); ok {
			return a.received
		}
	}
	return nil
}

// countedConn is a connection with a count.
type countedConn struct {
	net.Conn
	received Received
}

// countedAddr carries the count to streams. Whatever the credentials, the addresses are all that gRPC
// tells them of a connection.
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

// counted puts a count on a connection, unless it has one below its TLS. That is the better place: TLS hands on whole
// records only.
func counted(conn net.Conn) net.Conn {
	if _, ok := conn.LocalAddr().(countedAddr); ok {
		return conn
	}
	return &countedConn{Conn: conn}
}
