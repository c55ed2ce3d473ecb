package virtual

import (
	"syscall"
	"testing"
	"time"
)

// A reset ends only the chosen connection. An end that gets no reset finds out when it writes.
func TestResetOneConnection(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		otherNear, otherFar := s.connect(0)
		first := s.net.Established()[0]
		equal(s, "dialer", first.Dialer(), s.client)
		equal(s, "listener", first.Listener().Machine(), s.b)
		equal(s, "port", first.Port(), 80)
		first.Reset(DialerEnd)
		s.wantEnd(near, 0, syscall.ECONNRESET)
		s.write(far, "hello")
		s.wantEnd(far, 2*delay, syscall.ECONNRESET)
		s.write(otherNear, "hello")
		s.wantText(otherFar, delay, "hello")
		equal(s, "connections", len(s.net.Established()), 1)
	})
}

// TCP gives up on a connection that drops packets, but never on one that a proxy holds. Other connections still work.
func TestSilenceOneConnection(t *testing.T) {
	play(t, func(s *scene) {
		dropped, _ := s.connect(ackWithin)
		heldNear, heldFar := s.connect(ackWithin)
		otherNear, otherFar := s.connect(ackWithin)
		list := s.net.Established()
		list[0].Silence(Dropping)
		list[1].Silence(Holding)
		s.write(dropped, "hello")
		s.write(heldNear, "hello")
		s.wantEnd(dropped, ackWithin, syscall.ETIMEDOUT)
		s.wantSilence(heldFar, time.Hour)
		s.write(otherNear, "hello")
		s.wantText(otherFar, delay, "hello")
		s.want(heldNear.Close(), nil)
		equal(s, "the dialer's end is open", list[1].IsOpen(DialerEnd), false)
		equal(s, "the listener's end is open", list[1].IsOpen(ListenerEnd), true)
		list[1].Reset(BothEnds)
	})
}
