package realnet

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/wire"
)

// A server that has started waits for a voter that another one is linked with both ways, and for no other.
func TestAwaitedVoters(t *testing.T) {
	for _, c := range []struct {
		seen    *wire.MemberStatus
		awaited bool
	}{
		{&wire.MemberStatus{Id: 3, Linked: true}, true},
		{&wire.MemberStatus{Id: 3}, false},
		{&wire.MemberStatus{Id: 3, Linked: true, LinkError: "connection refused"}, false},
		{&wire.MemberStatus{Id: 4, Linked: true}, false},
	} {
		witness := &wire.StatusReply{Id: 1, Members: []*wire.MemberStatus{c.seen}}
		if got := votersToAwait([]raft.ID{3}, []*wire.StatusReply{witness}); (len(got) > 0) != c.awaited {
			t.Errorf("n1 says %v: it waits for %v", c.seen, got)
		}
	}
}

// A request outlasts its timeout only while the server reaches a majority, and never to wait for a rate limit.
func TestRequestWaitsForASlowCluster(t *testing.T) {
	const timeout = 8 * time.Second
	for readyFor, want := range map[time.Duration]time.Duration{
		0: timeout, 20 * time.Second: 20 * time.Second, time.Hour: maxRequestTime,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := withExtendableTimeout(t.Context(), timeout, func(context.Context) bool {
				return time.Since(began) < readyFor
			})
			defer cancel()
			limited := replica.Reply{Class: session.NotApplied, Code: string(replica.Rate), AfterMs: 9000}
			if (&Server{started: began}).awaitRetry(ctx, &limited, 0) {
				t.Error("the request waited for a rate limit beyond its timeout")
			}
			<-ctx.Done()
			if got := time.Since(began); got != want {
				t.Errorf("ready for %v: the request ended after %v, want %v", readyFor, got, want)
			}
		})
	}
}

// While a restarted server delays the election, a request's timeout doesn't run. The request still ends after a minute.
func TestRequestWaitsForARestartedServer(t *testing.T) {
	const timeout = 8 * time.Second
	for waitFor, want := range map[time.Duration]time.Duration{
		0: timeout, 10 * time.Second: 10*time.Second + timeout, time.Hour: maxRequestTime,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &Server{started: time.Now()}
			// Ready needs a running server, so TestRestartWhileAMachineIsOff covers WithClusterTimeout itself.
			ctx, cancel := withExtendableTimeout(context.WithValue(t.Context(), timeoutKey{}, timeout), timeout,
				func(context.Context) bool { return (&Gateway{server: s}).WaitedForRestart(timeout) })
			defer cancel()
			noLeader := replica.Reply{Class: session.NotApplied, Code: string(replica.NotLeader), AfterMs: 500}
			for s.awaitRetry(ctx, &noLeader, 0) {
				s.lastRestartWait.Store(int64(min(s.now(), waitFor)))
			}
			if got := s.now(); got != want {
				t.Errorf("a wait of %v: the request ended after %v, want %v", waitFor, got, want)
			}
		})
	}
}
