package virtual

import (
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"
)

func uncached(*Machine) time.Duration { return 0 }

// Shape reports a hindrance only if bytes, a dial or keepalive have met it.
func TestShapeReportsWhetherItHindered(t *testing.T) {
	for name, row := range map[string]struct {
		link Link
		act  func(s *scene, near, far net.Conn)
		want bool
	}{
		"idle":         {Link{State: Dropping}, func(*scene, net.Conn, net.Conn) { pass(time.Minute) }, false},
		"the way back": {Link{State: Holding}, func(s *scene, _, far net.Conn) { s.write(far, "x") }, false},
		"held":         {Link{State: Holding}, func(s *scene, near, _ net.Conn) { s.write(near, "x") }, true},
		"slowed":       {Link{BytesPerSecond: 1}, func(s *scene, near, _ net.Conn) { s.write(near, "x") }, true},
		"dial": {Link{State: Dropping}, func(s *scene, _, _ net.Conn) {
			_ = s.dialError(s.client, "b.test:80")
		}, true},
		"keepalive": {Link{State: Dropping}, func(*scene, net.Conn, net.Conn) { pass(time.Hour) }, true},
		"broken":    {Link{State: Holding}, func(s *scene, _, _ net.Conn) { s.net.BreakHindered() }, true},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(s *scene) {
				near, far := s.connect(0)
				equal(s, "hindered before", s.shape(row.link), false)
				row.act(s, near, far)
				equal(s, "hindered", s.net.Shape(nil), row.want)
				equal(s, "hindered afterwards", s.net.Shape(nil), false)
			})
		})
	}
}

// BreakHindered resets both ends of what the shape stops, and their bytes are lost. It spares other links, and machines
// that are off.
func TestBreakHinderedResetsBothEnds(t *testing.T) {
	for _, state := range []LinkState{Holding, Dropping} {
		play(t, func(s *scene) {
			near, far := s.connect(0)
			laptop := s.net.Add("c.test")
			other := s.dial(s.start(laptop), "b.test:80")
			laptop.SetDisconnected(true)
			s.shape(Link{State: state})
			s.write(near, "lost")
			s.net.BreakHindered()
			s.net.Shape(nil)
			s.wantEnd(near, 0, syscall.ECONNRESET)
			pass(time.Second)
			s.wantEnd(far, 0, syscall.ECONNRESET)
			laptop.SetDisconnected(false)
			s.write(other, "spared")
			s.wantText(s.accept(s.listener), delay, "spared")
		})
	}
}

// A machine that is off reaches only itself. Its connections survive a short time, and time out after a long one.
func TestSetDisconnectedCutsAMachineOff(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		s.b.SetDisconnected(true)
		s.dial(s.server, "b.test:80")
		s.write(near, "late")
		s.wantSilence(far, time.Minute)
		s.b.SetDisconnected(false)
		s.want(readFull(far, make([]byte, len("late"))), nil)
		s.b.SetDisconnected(true)
		s.wantEnd(near, 150*time.Second, syscall.ETIMEDOUT)
		s.wantEnd(far, 0, syscall.ETIMEDOUT)
	})
}

// After Renumber each machine finds the old address for its own time. Nothing answers there, not even for
// an old connection.
func TestRenumberLeavesCachedNames(t *testing.T) {
	play(t, func(s *scene) {
		near, _ := s.connect(0)
		third := s.start(s.net.Add("c.test"))
		lookup := func(p *Process) string { return fmt.Sprint(p.Lookup(s.Context(), "b.test")) }
		old := lookup(s.client)
		s.b.Renumber(func(asker *Machine) time.Duration {
			return map[*Machine]time.Duration{s.a: 3 * time.Minute}[asker]
		})
		fresh := lookup(s.server)
		equal(s, "the address has changed", fresh != old, true)
		equal(s, "without a cache", lookup(third), fresh)
		s.want(s.dialError(third, "b.test:80"), syscall.ECONNREFUSED) // the listener has the old address
		s.listen(s.server, "tcp", "b.test:80")
		s.dial(third, "b.test:80")

		s.want(s.dialError(s.client, "b.test:80"), syscall.ETIMEDOUT)
		s.want(readFull(near, make([]byte, 1)), syscall.ETIMEDOUT)
		equal(s, "after 150 s", lookup(s.client), old)
		pass(30 * time.Second)
		equal(s, "after 3 minutes", lookup(s.client), fresh)
		s.dial(s.client, "b.test:80")
	})
}

// Connections counts a socket until its own process closes it.
func TestConnectionsCountsOpenSockets(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		s.connect(0)
		s.want(near.Close(), nil)
		pass(time.Hour)
		equal(s, "of a", fmt.Sprint(s.a.Connections()), "map[b.test:1]")
		equal(s, "of b", fmt.Sprint(s.b.Connections()), "map[a.test:2]")
		s.want(far.Close(), nil)
		equal(s, "of b", fmt.Sprint(s.b.Connections()), "map[a.test:1]")
	})
}

// A network without a delay could stop a bubble's clock, so there is none.
func TestNetworkNeedsADelay(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("NewNetwork(0) has not panicked")
		}
	}()
	NewNetwork(0)
}
