package realnet

import (
	"context"
	"fmt"
	"testing"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/wire"
)

// One origin gets only its share of the streams and bytes, and all origins together stay within the total.
func TestForwardQuota(t *testing.T) {
	const buffers = 16 << 10
	for need, share := range map[forwardLoad]int{{streams: 1}: 256, {bytes: 128}: 8} {
		var q forwardQuota
		for origin, want := range []int{share, share, share, share, 0} {
			got := 0
			for got <= want && q.reserve(fmt.Sprint(origin), need, buffers) {
				got++
			}
			if got != want {
				t.Errorf("origin %d reserved %+v %d times, want %d", origin, need, got, want)
			}
		}
	}
}

// A call beyond the quota is rejected and slows its session's reader. Closing the session releases the quota.
func TestForwarderRejectsCallsBeyondItsQuota(t *testing.T) {
	cfg, h, _ := survivor(t)
	s := newServer(cfg, h)
	s.guests.limits.Buffers = forwardQuotaDivisor * forwardQuotaDivisor * forwardedCallBytes
	const leader raft.ID = 2
	ctx, end := context.WithCancel(t.Context())
	f := &forwarder{session: s.newSession(ctx, nil, nil, "client"), calls: map[uint64]*forwardedCall{},
		upstream: &upstream{leader: leader, cancel: end}}
	for id := uint64(1); id <= 2; id++ {
		f.keep(&wire.Call{Id: id, Dseq: id, ForwardTo: uint64(leader)})
		f.intercept(&replica.Reply{ID: id, Code: string(replica.NotLeader), Leader: leader}, "")
	}
	if queued, refused := len(f.upstream.queue), f.session.refused.Load(); queued != 1 || refused != 1 {
		t.Errorf("%d calls queued and %d rejected, want one of each", queued, refused)
	}
	f.close()
	if q := &s.forwardQuota; q.total != (forwardLoad{}) || len(q.byOrigin) != 0 {
		t.Errorf("still reserved: %+v, %+v", q.total, q.byOrigin)
	}
}
