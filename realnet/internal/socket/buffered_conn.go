package socket

import (
	"net"
	"sync"
)

// BufferedConn is a connection whose writes can be made non-blocking, so that one goroutine can write to thousands of
// connections. Data that the socket doesn't accept immediately is buffered and written by a background goroutine. That
// goroutine exits when the buffer is empty, the connection closes or the write deadline passes.
type BufferedConn struct {
	net.Conn
	trackMemory func(bytes int) // called with each change in the number of buffered bytes

	mu              sync.Mutex
	drained         sync.Cond
	isNonBlocking   bool
	draining        bool
	completedDrains int    // number of drain goroutines that have finished
	backlog         []byte // data queued behind the write that drain is performing
	err             error  // drain's write error, which all later writes return
}

// NewBufferedConn wraps conn. Writes block until SetNonBlocking enables buffering. hold is called with each change in
// the number of buffered bytes.
func NewBufferedConn(conn net.Conn, hold func(bytes int)) *BufferedConn {
	s := &BufferedConn{Conn: conn, trackMemory: hold}
	s.drained.L = &s.mu
	return s
}

// SetNonBlocking sets whether subsequent writes buffer their data and return immediately instead of blocking.
func (s *BufferedConn) SetNonBlocking(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isNonBlocking = on
}

func (s *BufferedConn) Write(b []byte) (int, error) {
	s.mu.Lock()
	if !s.isNonBlocking && !s.draining && s.err == nil {
		s.mu.Unlock()
		return s.Conn.Write(b)
	}
	kept, err := s.writeOrBuffer(b)
	waits := !s.isNonBlocking
	s.mu.Unlock()
	if kept > 0 {
		s.trackMemory(kept)
	}
	if err == nil && waits {
		err = s.Flush()
	}
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

// writeOrBuffer writes as much of b as possible without blocking, buffers the rest and returns the number of bytes
// buffered. The caller must hold s.mu.
func (s *BufferedConn) writeOrBuffer(b []byte) (kept int, err error) {
	if s.err != nil {
		return 0, s.err
	}
	if !s.draining {
		if b = b[writeNonBlocking(s.Conn, b):]; len(b) == 0 {
			return 0, nil
		}
		s.draining = true
		go s.drain()
	}
	s.backlog = append(s.backlog, b...)
	return len(b), nil
}

func (s *BufferedConn) drain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.backlog) > 0 {
		b := s.backlog
		err := s.err
		s.backlog = nil
		s.mu.Unlock()
		if err == nil {
			_, err = s.Conn.Write(b)
		}
		s.trackMemory(-len(b))
		s.mu.Lock()
		s.err = err
	}
	s.draining = false
	s.completedDrains++
	s.drained.Broadcast()
}

// HasBacklog reports whether there is buffered data that the socket hasn't accepted yet.
func (s *BufferedConn) HasBacklog() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.draining
}

// Flush waits until all previously written data has been passed to the socket, or a write has failed.
func (s *BufferedConn) Flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for before := s.completedDrains; s.draining && s.completedDrains == before; {
		s.drained.Wait()
	}
	return s.err
}
