package socket

import (
	"net"
	"sync"
)

// Spiller is a connection whose writes can be told not to wait, so that one goroutine can write to thousands. What the
// socket does not take at once is kept, and a goroutine of the connection's own writes it. That one ends with the
// connection or its write deadline.
type Spiller struct {
	net.Conn
	hold func(bytes int) // is told of the memory that spilled bytes take and give back

	mu       sync.Mutex
	drained  sync.Cond
	spilling bool
	draining bool
	drains   int    // that have ended
	spilled  []byte // behind what drain writes at the moment
	err      error  // of drain; every later write has it
}

// NewSpiller wraps a connection. Its writes wait until Spill is called.
func NewSpiller(conn net.Conn, hold func(bytes int)) *Spiller {
	s := &Spiller{Conn: conn, hold: hold}
	s.drained.L = &s.mu
	return s
}

// Spill says whether later writes return at once.
func (s *Spiller) Spill(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spilling = on
}

func (s *Spiller) Write(b []byte) (int, error) {
	s.mu.Lock()
	if !s.spilling && !s.draining && s.err == nil {
		s.mu.Unlock()
		return s.Conn.Write(b)
	}
	kept, err := s.keep(b)
	waits := !s.spilling
	s.mu.Unlock()
	if kept > 0 {
		s.hold(kept)
	}
	if err == nil && waits {
		err = s.Flush()
	}
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

// keep writes what needs no waiting, and keeps the rest. The caller holds the lock.
func (s *Spiller) keep(b []byte) (kept int, err error) {
	if s.err != nil {
		return 0, s.err
	}
	if !s.draining {
		if b = b[writeAtOnce(s.Conn, b):]; len(b) == 0 {
			return 0, nil
		}
		s.draining = true
		go s.drain()
	}
	s.spilled = append(s.spilled, b...)
	return len(b), nil
}

func (s *Spiller) drain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.spilled) > 0 {
		b := s.spilled
		err := s.err
		s.spilled = nil
		s.mu.Unlock()
		if err == nil {
			_, err = s.Conn.Write(b)
		}
		s.hold(-len(b))
		s.mu.Lock()
		s.err = err
	}
	s.draining = false
	s.drains++
	s.drained.Broadcast()
}

// Behind says whether bytes are kept that the socket has not taken.
func (s *Spiller) Behind() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.draining
}

// Flush waits until the socket has taken all that was written before, or never will.
func (s *Spiller) Flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for before := s.drains; s.draining && s.drains == before; {
		s.drained.Wait()
	}
	return s.err
}
