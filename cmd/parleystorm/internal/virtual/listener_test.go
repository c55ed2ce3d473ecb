package virtual

import (
	"io"
	"net"
	"syscall"
	"testing"
	"time"
)

// A listener answers at the address that it is bound to. Without a host, that is every address of its machine.
func TestListenerAnswersAtItsAddress(t *testing.T) {
	const refused = syscall.ECONNREFUSED
	for address, want := range map[string]struct{ outside, inside error }{
		"b.test:81":    {nil, refused},
		":81":          {nil, nil},
		"0.0.0.0:81":   {nil, nil},
		"[::]:81":      {nil, nil},
		"localhost:81": {refused, nil},
	} {
		t.Run(address, func(t *testing.T) {
			play(t, func(s *scene) {
				s.listen(s.server, "tcp", address)
				s.want(s.dialError(s.client, "b.test:81"), want.outside)
				s.want(s.dialError(s.server, "127.0.0.1:81"), want.inside)
				s.want(s.dialError(s.client, "127.0.0.1:81"), refused)
			})
		})
	}
}

// Listen fails for an address that is taken or belongs to another machine. Port 0 finds a free one.
func TestListenNeedsAFreeAddress(t *testing.T) {
	play(t, func(s *scene) {
		for address, want := range map[string]error{
			"b.test:80":    syscall.EADDRINUSE,
			":80":          syscall.EADDRINUSE,
			"a.test:81":    syscall.EADDRNOTAVAIL,
			"localhost:80": nil,
		} {
			_, err := s.start(s.b).Listen(s.Context(), "tcp", address)
			s.want(err, want)
		}
		s.listen(s.server, "tcp", "b.test:32769")
		l := s.listen(s.server, "tcp", "b.test:0")
		equal(s, "address", l.Addr().String(), "198.18.0.2:32770")
		s.dial(s.client, l.Addr().String())
		s.accept(l)
	})
}

// Closing a listener resets the connections that nobody has accepted, keeps the others, and refuses new ones.
func TestListenerCloseResetsItsQueue(t *testing.T) {
	play(t, func(s *scene) {
		first := s.dial(s.client, "b.test:80")
		second := s.dial(s.client, "b.test:80")
		s.write(first, "early")
		pass(delay)
		far := s.accept(s.listener)
		s.want(s.listener.Close(), nil)
		s.want(s.listener.Close(), net.ErrClosed)
		s.wantText(far, 0, "early")
		s.wantEnd(second, delay, syscall.ECONNRESET)
		s.want(s.dialError(s.client, "b.test:80"), syscall.ECONNREFUSED)
		s.write(far, "kept")
		s.wantText(first, delay, "kept")
	})
}

// Closing a listener ends an Accept that waits.
func TestListenerCloseEndsAccept(t *testing.T) {
	play(t, func(s *scene) {
		time.AfterFunc(time.Second, func() { _ = s.listener.Close() })
		s.wantAfter(time.Second, net.ErrClosed, func() error {
			_, err := s.listener.Accept()
			return err
		})
	})
}

// A unix socket belongs to one machine. No fault of the network touches it, and neither Inspect nor
// Connections sees it.
func TestUnixSocketStaysOnItsMachine(t *testing.T) {
	play(t, func(s *scene) {
		const path = "80" // not the port
		s.net.Inspect = func(*Machine, []byte) { s.Error("Inspect has seen a unix socket") }
		l := s.listen(s.server, "unix", path)
		_, err := s.server.Listen(s.Context(), "unix", path)
		s.want(err, syscall.EADDRINUSE)
		_, err = s.client.Dial(s.Context(), "unix", path, 0)
		s.want(err, syscall.ECONNREFUSED)

		s.net.Shape(func(_, _ *Machine) Link { return Link{State: Dropping} })
		s.b.SetDisconnected(true)
		near, err := s.start(s.b).DialContext(s.Context(), "unix", path)
		s.want(err, nil)
		far := s.accept(l)
		s.b.Renumber(uncached)
		s.net.BreakHindered()
		s.write(near, "status")
		s.wantText(far, delay, "status")
		equal(s, "TCP connections", len(s.b.Connections()), 0)
		s.server.Exit()
		s.wantEnd(near, delay, io.EOF)
		s.listen(s.start(s.b), "unix", path)
	})
}
