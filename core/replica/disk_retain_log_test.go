package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
)

// RetainLog delays compaction, but only until the log has outgrown its limit, and no longer once an entry is lost.
func TestRetainLogIsBounded(t *testing.T) {
	tier.Slow(t)
	a, ada, _, _ := withAdmin(t)
	a.keep = 64 << 10
	a.store.Close()
	a.open()
	a.wait(time.Second)
	retained := a.m.Status().Applied
	a.step(replica.RetainLog{After: retained})
	send := func(kib int) {
		for range kib * 8 {
			a.apply(ada, toOps(strings.Repeat("x", 8)))
		}
		a.wait(time.Second)
	}
	send(3 * 64)
	if s := a.m.Status(); s.Raft.Compact.Index > retained {
		t.Fatalf("at three times its limit, the log is compacted to %d, beyond %d", s.Raft.Compact.Index, retained)
	}
	send(2 * 64)
	if a.m.Status().Raft.Compact.Index <= retained || a.m.Raft().Bytes() > 2*a.keep {
		t.Errorf("at five times its limit, the log still has %d bytes", a.m.Raft().Bytes())
	}
}

// RetainLog never delays a purge.
func TestRetainLogDoesNotDelayAPurge(t *testing.T) {
	a, ada, _, _ := withAdmin(t)
	a.step(replica.RetainLog{After: 1})
	a.apply(ada, toOps("secret"))
	erased := a.do(ada, chat.Unsend{In: ops, Seq: 2}).Pos.Index
	a.wait(121 * time.Second)
	if s := a.m.Status(); s.Erasure.Purged != erased {
		t.Errorf("the status is %+v, want a purge through %d", s.Erasure, erased)
	}
}
