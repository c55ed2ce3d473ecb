package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// A retry whose command was applied while it waited for a read index stays out of the log. Its text may have been
// erased by then.
func TestRetryThatWaitedIsNotLoggedAgain(t *testing.T) {
	c := newTrio(t, 1000, func(cfg *replica.Config) { cfg.HoldCalls = time.Minute })
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	p := c.signup(1)
	old := p.leader
	c.isolate(raft.ID(old + 1))
	retry := p.calls[0]
	retry.ID++
	retry.DSeq++
	// as if the client had seen the next leader's first entry
	retry.Anchor.Index = uint64(c.machines[old].Status().Applied) + 1
	c.step(old, replica.Calls{List: []replica.Call{retry}})
	c.wait(time.Second)
	p.leader = c.lead()
	c.send(p)
	logged := len(c.log(p.leader))
	applied := c.applied

	c.loses = func(m *replica.PeerMessage) bool { return m.Raft != nil && m.Raft.Kind == raft.ReadIndexReply }
	c.wait(200 * time.Millisecond)
	c.change(p.leader, replica.Change{Kind: replica.Lead, IDs: []raft.ID{raft.ID(old + 1)}})
	c.wait(200 * time.Millisecond)
	if responses := c.applied - applied; c.lead() != old || responses < 1 {
		t.Fatalf("n%d leads, and %d calls succeeded; want n%d to respond to the retry", c.lead()+1, responses, old+1)
	}
	if entries := len(c.log(old)); entries != logged {
		t.Errorf("%d commands are in the log after the retry, want %d", entries, logged)
	}
}
