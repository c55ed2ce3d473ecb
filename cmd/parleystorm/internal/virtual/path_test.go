package virtual

import (
	"testing"
	"time"
)

// Bulk data on one connection delays another connection between the same machines.
func TestBottleneckIsShared(t *testing.T) {
	play(t, func(s *scene) {
		bulk, _ := s.connect(0)
		near, far := s.connect(0)
		s.shape(Link{Path: Path{Bottleneck: 1000}})
		s.want(writeError(bulk, 2996, ""), nil)
		s.write(near, "ping")
		rtt, minRTT, unacked := near.(*conn).TCPState()
		equal(s, "queueing", rtt-minRTT, 3*time.Second)
		equal(s, "bytes in flight", unacked, 4)
		s.wantText(far, 3*time.Second+delay, "ping")
		pass(0)
		equal(s, "bytes received", s.b.Received(), 3000)
	})
}

// Lost packets arrive after a retransmission, and jitter delays the others.
func TestLossAndJitterDelayPackets(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		s.shape(Link{Path: Path{Loss: 0.1, Jitter: 10 * delay}})
		var lost, jittered int
		for range 2000 {
			began := time.Now()
			s.write(near, "x")
			s.want(readFull(far, make([]byte, 1)), nil)
			if took := time.Since(began); took > minRTO {
				lost++
			} else if took > 6*delay {
				jittered++
			}
		}
		if lost < 100 || lost > 300 || jittered < 700 || jittered > 1100 {
			s.Errorf("%d packets were lost and %d had high jitter, want about 200 and 900", lost, jittered)
		}
	})
}

// Without DNS, a machine resolves only its own name.
func TestDNSOutage(t *testing.T) {
	play(t, func(s *scene) {
		s.a.SetDNSDown(true)
		s.b.SetDNSDown(true)
		equal(s, "the dial fails", s.dialError(s.client, "b.test:80") != nil, true)
		s.dial(s.server, "b.test:80")
		s.a.SetDNSDown(false)
		s.dial(s.client, "b.test:80")
	})
}
