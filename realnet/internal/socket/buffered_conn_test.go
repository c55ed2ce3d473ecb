package socket

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
	"testing"
)

func spillerPair(t *testing.T) (s *BufferedConn, reader net.Conn, held *atomic.Int64) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if reader, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = conn.Close()
		_ = reader.Close()
	})
	held = new(atomic.Int64)
	s = NewBufferedConn(Raw(conn), func(bytes int) { held.Add(int64(bytes)) })
	s.SetNonBlocking(true)
	return s, reader, held
}

// fill writes more than the sockets take, while nobody reads.
func fill(t *testing.T, s *BufferedConn) (written []byte) {
	for i := 0; len(written) < 24<<20; i++ {
		part := bytes.Repeat([]byte{byte(i)}, 100_001)
		if n, err := s.Write(part); n != len(part) || err != nil {
			t.Fatalf("wrote %d bytes: %v", n, err)
		}
		written = append(written, part...)
	}
	return written
}

// Writes do not wait for a reader that lags. What they spill is counted, and arrives in order, also
// before a write that waits again.
func TestSpilledBytesArriveInOrder(t *testing.T) {
	s, reader, held := spillerPair(t)
	want := append(fill(t, s), "end"...)
	if !s.HasBacklog() || held.Load() == 0 {
		t.Fatalf("behind: %t, with %d bytes", s.HasBacklog(), held.Load())
	}
	s.SetNonBlocking(false)
	go func() {
		_, _ = s.Write([]byte("end"))
		_ = s.Close()
	}()
	if got, err := io.ReadAll(reader); err != nil || !bytes.Equal(got, want) || held.Load() != 0 {
		t.Errorf("read %d of %d bytes: %v; %d are still held", len(got), len(want), err, held.Load())
	}
}

// When the reader goes, spilled bytes are given back, and the next write fails.
func TestSpillEndsWithItsReader(t *testing.T) {
	s, reader, held := spillerPair(t)
	fill(t, s)
	_ = reader.Close()
	flushed := s.Flush()
	if _, err := s.Write([]byte("x")); flushed == nil || err == nil || held.Load() != 0 {
		t.Errorf("flush: %v; write: %v; %d bytes are still held", flushed, err, held.Load())
	}
}
