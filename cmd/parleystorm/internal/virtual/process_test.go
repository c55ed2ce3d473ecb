package virtual

import (
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"time"
)

// Exit sends a FIN behind what was written, or a reset where bytes are unread or nobody has accepted the connection.
func TestExitSendsFINOrReset(t *testing.T) {
	play(t, func(s *scene) {
		tidy, far := s.connect(0)
		unread, _ := s.connect(0)
		unaccepted := s.dial(s.client, "b.test:80")
		s.write(unread, "x")
		pass(delay)
		s.write(far, "last words")
		s.server.Exit()
		s.wantText(tidy, delay, "last words")
		s.wantEnd(tidy, 0, io.EOF)
		s.wantEnd(unread, 0, syscall.ECONNRESET)
		s.wantEnd(unaccepted, 0, syscall.ECONNRESET)
		s.wantEnd(far, 0, net.ErrClosed)
	})
}

// A process that has ended can neither accept, listen nor dial. Its port is free for the next one, and
// its neighbours keep theirs.
func TestExitFreesThePort(t *testing.T) {
	play(t, func(s *scene) {
		s.listen(s.server, "tcp", "b.test:81")
		s.listen(s.start(s.b), "tcp", "b.test:82")
		s.server.Exit()
		_, err := s.listener.Accept()
		s.want(err, net.ErrClosed)
		_, err = s.server.Listen(s.Context(), "tcp", "b.test:80")
		s.want(err, net.ErrClosed)
		s.want(s.dialError(s.client, "b.test:81"), syscall.ECONNREFUSED)
		s.dial(s.client, "b.test:82")
		s.listen(s.start(s.b), "tcp", "b.test:80")
		s.dial(s.client, "b.test:80")
		s.a.SetDisconnected(true)
		s.wantAfter(2*delay, net.ErrClosed, func() error { return s.dialError(s.server, "a.test:80") })
	})
}

// After Vanish a peer learns the truth from the answer to its bytes, or to its keepalive probe. Bytes on
// their way are lost.
func TestVanishIsLearnedBySendingOrByProbe(t *testing.T) {
	play(t, func(s *scene) {
		busy, far := s.connect(0)
		idle, _ := s.connect(0)
		s.write(far, "lost")
		s.server.Vanish()
		s.wantSilence(busy, 5*time.Second)
		s.write(busy, "anybody?")
		s.wantEnd(busy, 2*delay, syscall.ECONNRESET)
		s.wantEnd(idle, 10*time.Second-2*delay, syscall.ECONNRESET)
	})
}

// A machine without power answers no probe until it is on again.
func TestVanishIsNotLearnedWhileTheMachineIsOff(t *testing.T) {
	play(t, func(s *scene) {
		near, _ := s.connect(0)
		s.b.SetDisconnected(true)
		s.server.Vanish()
		s.wantSilence(near, 2*time.Minute)
		s.b.SetDisconnected(false)
		s.wantEnd(near, 15*time.Second, syscall.ECONNRESET)
	})
}

// The machine of a frozen process accepts connections and acknowledges bytes. They go on after the thaw.
func TestSetFrozenHoldsBothDirections(t *testing.T) {
	play(t, func(s *scene) {
		s.server.SetFrozen(true)
		near, far := s.connect(ackWithin)
		s.write(near, "there")
		s.write(far, "back")
		s.wantSilence(near, time.Hour)
		s.wantSilence(far, time.Hour)
		s.server.SetFrozen(false)
		s.wantText(far, delay, "there")
		s.wantText(near, 0, "back")
	})
}

// The system closes the sockets of a process that has ended, whether it is frozen before or after its end.
func TestEndedProcessIsNotFrozen(t *testing.T) {
	play(t, func(s *scene) {
		near, _ := s.connect(0)
		s.server.SetFrozen(true)
		s.server.Exit()
		s.server.SetFrozen(true)
		s.want(near.SetDeadline(time.Now().Add(time.Hour)), nil)
		s.wantEnd(near, delay, io.EOF)
	})
}

// Lookup and RouteTo know machines, aliases, addresses and localhost.
func TestLookupAndRouteTo(t *testing.T) {
	play(t, func(s *scene) {
		s.net.Alias("all.test", s.b)
		s.net.Alias("all.test", s.a)
		for name, want := range map[string]string{
			"b.test":    "[198.18.0.2] from 198.18.0.1",
			"all.test":  "[198.18.0.2 198.18.0.1] from 198.18.0.1",
			"10.9.9.9":  "[10.9.9.9] from 198.18.0.1",
			"localhost": "[127.0.0.1] from 127.0.0.1",
		} {
			list, lookupErr := s.client.Lookup(s.Context(), name)
			from, routeErr := s.client.RouteTo(s.Context(), name+":80")
			s.want(errors.Join(lookupErr, routeErr), nil)
			equal(s, name, fmt.Sprint(list, " from ", from), want)
		}
		_, err := s.client.RouteTo(s.Context(), "nobody.test:80")
		dns, is := errors.AsType[*net.DNSError](err)
		equal(s, "not found", is && dns.IsNotFound, true)
	})
}
