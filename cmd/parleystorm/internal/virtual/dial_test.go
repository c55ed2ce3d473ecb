package virtual

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

// A dial takes one round trip, whether it succeeds or is refused. Both ends agree on the addresses.
func TestDialTakesARoundTrip(t *testing.T) {
	play(t, func(s *scene) {
		near, far := s.connect(0)
		equal(s, "the server", near.RemoteAddr().String(), "198.18.0.2:80")
		equal(s, "the server", far.LocalAddr().String(), "198.18.0.2:80")
		equal(s, "the client", far.RemoteAddr().String(), near.LocalAddr().String())
		s.shape(Link{Delay: time.Second})
		s.wantAfter(time.Second+2*delay, nil, func() error { return s.dialError(s.client, "b.test:80") })
		s.wantAfter(time.Second+2*delay, syscall.ECONNREFUSED, func() error {
			return s.dialError(s.server, "a.test:80")
		})
	})
}

// A dial without an answer ends after 127 s, after ackWithin, or with its context. Each of these is a
// timeout to package net.
func TestDialTimesOut(t *testing.T) {
	for name, row := range map[string]struct {
		link             Link
		address          string
		ackWithin, limit time.Duration
		after            time.Duration
		want             error
	}{
		"dropping":   {Link{State: Dropping}, "198.18.0.2:80", 0, time.Hour, 127 * time.Second, syscall.ETIMEDOUT},
		"no machine": {Link{}, "10.9.9.9:80", 0, time.Hour, 127 * time.Second, syscall.ETIMEDOUT},
		"ackWithin":  {Link{State: Dropping}, "198.18.0.2:80", ackWithin, time.Hour, ackWithin, os.ErrDeadlineExceeded},
		"too slow": {Link{Delay: ackWithin}, "198.18.0.2:80", ackWithin, time.Hour, ackWithin,
			os.ErrDeadlineExceeded},
		"context": {Link{State: Dropping}, "198.18.0.2:80", 0, 5 * time.Second, 5 * time.Second,
			context.DeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(s *scene) {
				s.shape(row.link)
				ctx, cancel := context.WithTimeout(s.Context(), row.limit)
				defer cancel()
				s.wantAfter(row.after, row.want, func() error {
					_, err := s.client.Dial(ctx, "tcp", row.address, row.ackWithin)
					op, is := errors.AsType[*net.OpError](err)
					equal(s, "a dial's timeout", is && op.Op == "dial" && op.Timeout(), true)
					return err
				})
			})
		})
	}
}

// A dial repeats its first packet after 1, 3 and 7 s, so it succeeds some time after a heal.
func TestDialRepeatsItsFirstPacket(t *testing.T) {
	play(t, func(s *scene) {
		s.b.SetDisconnected(true)
		time.AfterFunc(4*time.Second, func() { s.b.SetDisconnected(false) })
		s.wantAfter(7*time.Second+2*delay, nil, func() error { return s.dialError(s.client, "b.test:80") })
	})
}

// A machine that leaves in the middle of a handshake neither accepts nor refuses.
func TestDialGetsNoAnswerFromAMachineThatLeaves(t *testing.T) {
	for _, leave := range []func(*Machine){
		func(m *Machine) { m.SetDisconnected(true) }, func(m *Machine) { m.Renumber(uncached) },
	} {
		play(t, func(s *scene) {
			time.AfterFunc(delay/2, func() { leave(s.b) })
			s.wantAfter(127*time.Second, syscall.ETIMEDOUT, func() error { return s.dialError(s.client, "b.test:80") })
		})
	}
}

// The addresses of a name share the context's time, so a silent one does not hide the next. The first
// error is the one returned.
func TestDialContextTriesEachAddress(t *testing.T) {
	play(t, func(s *scene) {
		silent := s.net.Add("c.test")
		silent.SetDisconnected(true)
		s.net.Alias("all.test", silent)
		s.net.Alias("all.test", s.b)
		ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second)
		defer cancel()
		s.wantAfter(5*time.Second+2*delay, nil, func() error {
			_, err := s.client.DialContext(ctx, "tcp", "all.test:80")
			return err
		})
		s.want(s.dialError(s.client, "all.test:81"), syscall.ETIMEDOUT)
	})
}

// Dial and Listen refuse what is no address of this network, with a *net.OpError.
func TestBadAddressesAreRefused(t *testing.T) {
	play(t, func(s *scene) {
		for _, row := range [][2]string{
			{"udp", "b.test:81"}, {"tcp", "b.test"}, {"tcp", "b.test:65536"}, {"tcp", "nobody.test:81"},
		} {
			_, dialErr := s.server.DialContext(s.Context(), row[0], row[1])
			_, listenErr := s.server.Listen(s.Context(), row[0], row[1])
			equal(s, "dial "+row[1], errors.As(dialErr, new(*net.OpError)), true)
			equal(s, "listen "+row[1], errors.As(listenErr, new(*net.OpError)), true)
		}
	})
}
