package session

import (
	"testing"
	"time"
)

// slowRig has one server, at which command 1 has timed out until the timeout reached its limit.
func slowRig(t *testing.T) *rig {
	r := newRig(t, ClientRecovered{}, func(cfg *ClientConfig) {
		cfg.Servers = 1
	})
	r.do(quick(1, "a"))
	for _, seconds := range []time.Duration{1, 2, 4, 8, 8} {
		r.wantTimeout(seconds * time.Second)
		r.now = r.c.Deadline()
		r.do(Tick{})
	}
	return r
}

func (r *rig) wantTimeout(want time.Duration) {
	r.t.Helper()
	if got := r.c.Deadline() - r.now; got != want {
		r.t.Fatalf("the attempt times out after %v, want %v", got, want)
	}
}

// The timeout stays long while commands are slow, and shrinks after a fast command or an idle period.
func TestAttemptTimeoutGrowsAndShrinks(t *testing.T) {
	for _, row := range []struct{ took, idle, want time.Duration }{
		{5 * time.Second, 0, 8 * time.Second},
		{time.Second, 0, 2 * time.Second},
		{time.Millisecond, 0, time.Second},
		{5 * time.Second, slownessLifetime, time.Second},
	} {
		r := slowRig(t)
		r.now += row.took
		r.do(r.answer(1, Applied, ""))
		r.now += row.idle
		r.do(quick(2, "b"))
		r.wantTimeout(row.want)
	}
}

// A silent server does not lengthen the timeout of the others.
func TestAttemptTimeoutIsPerServer(t *testing.T) {
	r := newRig(t, ClientRecovered{}, nil)
	r.do(Ask{ID: 1, Query: []byte("q")})
	for _, seconds := range []time.Duration{1, 1, 1, 2} {
		r.wantTimeout(seconds * time.Second)
		r.now = r.c.Deadline()
		r.do(Tick{})
	}
}

// After a follower has lost the leader's reply, the command is retried promptly and is never reported as not applied.
func TestUnknownReplyLeavesTheCommandUnconfirmed(t *testing.T) {
	r := newRig(t, ClientRecovered{}, nil)
	r.do(Submit{ID: 1, Command: []byte("a"), Timeout: 500 * time.Millisecond})
	r.do(r.answer(1, Unknown, unavailable))
	r.now += 100 * time.Millisecond
	r.want(Tick{}, "send s0 1:a")
	r.do(r.answer(1, NotApplied, unavailable))
	r.now += time.Second
	r.do(Tick{})
	if len(r.out.Done) != 1 || r.out.Done[0].Reply.Class != Unknown {
		t.Errorf("outcomes: %+v", r.out.Done)
	}
}
