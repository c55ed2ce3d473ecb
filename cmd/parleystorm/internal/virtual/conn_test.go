package virtual

import (
	"bytes"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/nettest"
)

// A connection keeps the contract of net.Conn. nettest has subtests, so it cannot run in a bubble.
func TestConnKeepsTheContractOfNetConn(t *testing.T) {
	t.Parallel()
	nettest.TestConn(t, func() (near, far net.Conn, stop func(), err error) {
		s := newScene(t, time.Nanosecond)
		near, far = s.connect(0)
		return near, far, func() {
			s.client.Exit()
			s.server.Exit()
		}, nil
	})
}

// A writer gets one window ahead of the reader, and then only as far as the reader has read.
func TestWriterWaitsAtTheWindow(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		for _, room := range []int{window, 1000} {
			s.want(near.SetWriteDeadline(time.Now().Add(time.Hour)), nil)
			written, err := near.Write(make([]byte, 2*window))
			s.want(err, os.ErrDeadlineExceeded)
			equal(s, "bytes written", written, room)
			s.want(readFull(far, make([]byte, 1000)), nil)
		}
	})
}

// Two writes that wait for the window at the same time do not mix their bytes.
func TestConcurrentWritesDoNotMix(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		const letters = "abc"
		for _, letter := range []byte(letters) {
			go near.Write(bytes.Repeat([]byte{letter}, 2*window))
		}
		got := make([]byte, len(letters)*2*window)
		for at := 0; at < len(got); at += maxSegment {
			s.want(readFull(far, got[at:at+maxSegment]), nil)
			pass(delay)
		}
		for at := 0; at < len(got); at += 2 * window {
			equal(s, "equal bytes in a row", bytes.Count(got[at:at+2*window], got[at:at+1]), 2*window)
		}
	})
}

// Close sends a FIN behind the bytes that were written, and all later calls fail.
func TestCloseSendsFIN(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		s.write(near, "bye")
		s.want(near.Close(), nil)
		s.wantText(far, delay, "bye")
		s.wantEnd(far, 0, io.EOF)
		s.wantEnd(near, 0, net.ErrClosed)
		s.want(writeError(near, 1, ""), net.ErrClosed)
		s.want(near.SetDeadline(time.Now()), net.ErrClosed)
		s.want(near.Close(), net.ErrClosed)
	})
}

// The first write to a closed peer succeeds. The reset that it causes makes the next one a broken pipe.
func TestWriteToClosedPeerIsBrokenPipe(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		s.want(far.Close(), nil)
		pass(delay)
		s.write(near, "anybody?")
		pass(2 * delay)
		s.want(writeError(near, 1, ""), syscall.EPIPE)
		s.wantEnd(near, 0, io.EOF)
	})
}

// Close with unread bytes sends a reset. It ends a write that waits, and what came before it can still be read.
func TestCloseWithUnreadBytesResets(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		s.write(far, "too long")
		time.AfterFunc(time.Second, func() { _ = far.Close() })
		s.wantAfter(time.Second+delay, syscall.ECONNRESET, func() error { return writeError(near, 2*window, "") })
		s.want(writeError(near, 1, ""), syscall.EPIPE)
		s.wantText(near, 0, "too long")
		s.wantEnd(near, 0, syscall.ECONNRESET)
	})
}

// Inspect sees the dialer's first write, and nothing else.
func TestInspectSeesFirstBytes(t *testing.T) {
	play(t, func(s *scene) {
		var seen []string
		s.net.Inspect = func(to *Machine, first []byte) { seen = append(seen, to.Name+" "+string(first)) }
		near, far := s.connect(0)
		s.write(far, "greeting")
		s.write(near, "")
		s.write(near, "first")
		s.write(near, "second")
		equal(s, "seen", strings.Join(seen, ", "), "b.test first")
	})
}
