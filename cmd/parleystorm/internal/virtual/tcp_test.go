package virtual

import (
	"io"
	"net"
	"syscall"
	"testing"
	"time"
)

// Bytes take the network's delay, the link's own, and the time that its bandwidth demands. The way back
// is another link.
func TestDelayAndBandwidth(t *testing.T) {
	for name, row := range map[string]struct {
		link Link
		size int
		want time.Duration
	}{
		"well":      {Link{}, window, delay},
		"delay":     {Link{Delay: time.Second}, window, time.Second + delay},
		"bandwidth": {Link{BytesPerSecond: 64 << 10}, 2 * window, 16*time.Second + delay},
		"both":      {Link{Delay: time.Second, BytesPerSecond: 64 << 10}, 128 << 10, 3*time.Second + delay},
		"window":    {Link{Delay: time.Second}, 3 * window, 3 * (time.Second + delay)},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(s *scene) {
				near, far := s.connect(ackWithin)
				s.shape(row.link)
				go near.Write(make([]byte, row.size))
				s.wantAfter(row.want, nil, func() error { return readFull(far, make([]byte, row.size)) })
				s.write(far, "thanks")
				s.wantText(near, delay, "thanks")
			})
		})
	}
}

// Bytes that wait for a slow link are fast as soon as the link is, and stay in order.
func TestHealSpeedsUpWaitingBytes(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		s.shape(Link{BytesPerSecond: 1})
		s.write(near, "slow ")
		pass(time.Second)
		s.net.Shape(nil)
		s.write(near, "fast")
		s.wantText(far, delay, "slow fast")
	})
}

// Holding stops one direction for any time, and ends no connection. After a heal the bytes travel like new ones.
func TestHoldingDeliversLateBytes(t *testing.T) {
	play(t, func(s *scene) {
		s.shape(Link{State: Holding})
		near, far := s.connect(ackWithin)
		s.write(near, "late")
		s.want(writeError(near, window-len("late"), ""), nil)
		s.write(far, "back")
		s.wantText(near, delay, "back")
		s.wantSilence(far, 24*time.Hour)
		s.want(near.Close(), nil)
		s.shape(Link{BytesPerSecond: 4})
		s.wantText(far, time.Second+delay, "late")
		s.net.Shape(nil)
		s.want(readFull(far, make([]byte, window-len("late"))), nil)
		s.wantEnd(far, 0, io.EOF)
	})
}

// Dropping stops both directions. After a heal, lost bytes come with the next retransmission, whose
// pauses double up to 2 minutes.
func TestDroppedBytesComeWithTheNextRetransmission(t *testing.T) {
	const pause = 200*time.Millisecond + 2*delay
	for cut, repeat := range map[time.Duration]time.Duration{
		100 * time.Millisecond: pause,
		time.Second:            7 * pause,
		time.Minute:            511 * pause,
		6 * time.Minute:        1023*pause + 4*time.Minute,
	} {
		play(t, func(s *scene) {
			near, far := s.connect(0)
			s.shape(Link{State: Dropping})
			s.write(near, "there")
			s.write(far, "back")
			s.wantSilence(near, cut)
			s.net.Shape(nil)
			s.wantText(far, repeat-cut+delay, "there")
			s.wantText(near, 0, "back")
			s.write(near, "again")
			s.wantText(far, delay, "again")
		})
	}
}

// TCP gives up on a link that drops: by keepalive, after 15 minutes of retransmissions, or sooner with ackWithin.
func TestDroppingTimesOut(t *testing.T) {
	for name, row := range map[string]struct {
		ackWithin time.Duration
		text      string // is written 10 s after the cut
		want      time.Duration
	}{
		"keepalive":                {0, "", 150 * time.Second},
		"keepalive with ackWithin": {ackWithin, "", 30 * time.Second},
		"bytes":                    {0, "x", 10*time.Second + 15*time.Minute},
		"bytes with ackWithin":     {ackWithin, "x", 10*time.Second + ackWithin},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(s *scene) {
				near, _ := s.connect(row.ackWithin)
				s.wantSilence(near, time.Hour)
				s.shape(Link{State: Dropping})
				pass(10 * time.Second)
				s.write(near, row.text)
				s.wantEnd(near, row.want-10*time.Second, syscall.ETIMEDOUT)
				s.want(writeError(near, 1, ""), syscall.EPIPE)
			})
		})
	}
}

// An idle connection survives any number of cuts that are each shorter than keepalive allows.
func TestIdleConnectionSurvivesShortCuts(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		for range 3 {
			s.shape(Link{State: Dropping})
			pass(149 * time.Second)
			s.net.Shape(nil)
			pass(time.Minute)
		}
		s.write(near, "still here")
		s.wantText(far, delay, "still here")
	})
}

// A heal comes too late if ackWithin ends before the next retransmission. The peer's keepalive then finds the
// connection gone.
func TestAckWithinEndsBeforeTheRetransmission(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(ackWithin)
		s.shape(Link{State: Dropping})
		s.write(near, "lost")
		pass(2 * time.Second)
		s.net.Shape(nil)
		s.wantEnd(near, time.Second, syscall.ETIMEDOUT)
		s.wantEnd(far, 15*time.Second, syscall.ECONNRESET)
	})
}

// ackWithin also ends a connection whose peer reads nothing of a full window. Each read gives it new time.
func TestAckWithinEndsZeroWindow(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(ackWithin)
		time.AfterFunc(2*time.Second, func() { _ = readFull(far, make([]byte, 1)) })
		s.wantAfter(2*time.Second+delay+ackWithin, syscall.ETIMEDOUT, func() error {
			return writeError(near, 2*window, "")
		})

		near, _ = s.connect(ackWithin)
		s.server.SetFrozen(true)
		s.wantAfter(ackWithin, syscall.ETIMEDOUT, func() error { return writeError(near, 2*window, "") })
	})
}

// The network forgets a connection once both ends are closed, in whichever way and order. Until then no
// timer goes on for ever.
func TestClosedConnectionsAreForgotten(t *testing.T) {
	ends := map[string]func(p *Process, c net.Conn){
		"close":  func(_ *Process, c net.Conn) { _ = c.Close() },
		"exit":   func(p *Process, _ net.Conn) { p.Exit() },
		"vanish": func(p *Process, _ net.Conn) { p.Vanish() },
	}
	faults := map[string]func(s *scene){
		"well":       func(*scene) {},
		"dropping":   func(s *scene) { s.shape(Link{State: Dropping}) },
		"off":        func(s *scene) { s.b.SetDisconnected(true) },
		"renumbered": func(s *scene) { s.b.Renumber(uncached) },
	}
	for faultName, fault := range faults {
		for firstName, first := range ends {
			for secondName, second := range ends {
				t.Run(faultName+","+firstName+","+secondName, func(t *testing.T) {
					for _, text := range []string{"", "unread"} {
						play(t, func(s *scene) {
							near, far := s.connect(0)
							fault(s)
							s.write(near, text)
							first(s.server, far)
							s.wantAtRest(2)
							second(s.client, near)
							s.wantAtRest(0)
						})
					}
				})
			}
		}
	}
}

// A closed end whose FIN never arrives is forgotten after 15 minutes, also if its peer has vanished for good.
func TestHalfClosedConnectionToVanishedPeerIsForgotten(t *testing.T) {
	play(t, func(s *scene) {
		near, _ := s.connect(0)
		s.b.SetDisconnected(true)
		s.server.Vanish()
		s.want(near.Close(), nil)
		pass(15*time.Minute - 1)
		equal(s, "ends", s.countEnds(), 2)
		pass(1)
		equal(s, "ends", s.countEnds(), 0)
	})
}

func (s *scene) countEnds() int {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	return len(s.net.conns)
}
