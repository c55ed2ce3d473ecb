package socket

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// During a DNS outage a server is reached at its last known address. A server that has moved is still found, even by a
// slow resolver.
func TestDialFallsBackToLastKnownAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slow = 5 * time.Second
		var names addressCache
		for _, step := range []struct {
			name, resolves, listens string
			delay, wantAfter        time.Duration
			fails                   bool
		}{
			{name: "never resolved", listens: "192.0.2.1", fails: true},
			{name: "resolves", resolves: "192.0.2.1", listens: "192.0.2.1"},
			{name: "lookup fails", listens: "192.0.2.1"},
			{name: "lookup hangs", listens: "192.0.2.1", delay: slow, wantAfter: dnsFallbackDelay},
			{name: "moved during the outage", listens: "192.0.2.2", fails: true},
			{name: "moved, slow resolver", resolves: "192.0.2.2", listens: "192.0.2.2", delay: slow, wantAfter: slow},
			{name: "old address reused", resolves: "192.0.2.3", listens: "192.0.2.2", delay: slow,
				wantAfter: dnsFallbackDelay},
			{name: "late result was stored", listens: "192.0.2.3"},
		} {
			find := func(ctx context.Context, name string) ([]netip.Addr, error) {
				<-time.After(step.delay)
				return resolvesTo(step.resolves)(ctx, name)
			}
			dial := func(_ context.Context, _, address string) (net.Conn, error) {
				if address != step.listens+":1" {
					return nil, syscall.ECONNREFUSED
				}
				conn, _ := net.Pipe()
				return conn, nil
			}
			began := time.Now()
			conn, err := names.dial(t.Context(), "chat.test:1", find, dial)
			_, blamesDNS := errors.AsType[*net.DNSError](err)
			if (conn == nil) != step.fails || blamesDNS != step.fails || time.Since(began) != step.wantAfter {
				t.Errorf("%s: error %v after %v", step.name, err, time.Since(began))
			}
			<-time.After(slow) // virtual time, in which the lookup ends
		}
	})
}
