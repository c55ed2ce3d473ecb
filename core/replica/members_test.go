package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
)

// upgradedTrio has a leader, and all know that all know configurations.
func upgradedTrio(t *testing.T) *trio {
	c := newTrio(t, 0)
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	if at := c.lead(); at != 0 {
		t.Fatalf("n%d leads, want n1", at+1)
	}
	return c
}

// change asks once. Without an answer at once, it is Unknown.
func (c *trio) change(at int, change replica.Change) replica.Reply {
	c.now++
	c.step(at, replica.Calls{List: []replica.Call{{Conn: 99, ID: uint64(c.now), Date: 1, Query: change}}})
	if len(c.replies) == 0 {
		return replica.Reply{Class: session.Unknown}
	}
	return c.replies[0]
}

func removal(ids ...raft.ID) replica.Change { return replica.Change{Kind: replica.Remove, IDs: ids} }

// A leader that is cut off may have missed a change. It rejects nothing, and calls nothing done.
func TestOnlyAConfirmedLeaderDecidesAChange(t *testing.T) {
	c := upgradedTrio(t)
	for _, cut := range []bool{false, true} {
		c.loses = func(*replica.PeerMessage) bool { return cut }
		if r := c.change(0, removal(4)); (r.Class == session.Rejected) == cut {
			t.Errorf("cut off: %t; remove n4: %+v", cut, r)
		}
		if r := c.change(
			0, replica.Change{Kind: replica.Lead, IDs: []raft.ID{1}},
		); (r.Class == session.Applied) == cut {
			t.Errorf("cut off: %t; lead n1: %+v", cut, r)
		}
	}
}

// A change that would leave no working majority waits, and says for whom. The one who is down can be removed.
func TestRemovalNeedsAMajorityOfThoseLeft(t *testing.T) {
	c := upgradedTrio(t)
	c.loses = func(m *replica.PeerMessage) bool { return m.From == 3 || m.To == 3 }
	c.wait(time.Second)
	if r := c.change(1, removal(2)); r.Class != session.NotApplied ||
		!strings.Contains(r.Why, "no majority without n3") || r.Pos.Index != 2 {
		t.Errorf("remove n2: %+v", r)
	}
	c.change(1, removal(3))
	if r, left := c.change(1, removal(3)), c.machines[1].Members(); r.Class != session.Applied ||
		r.Pos.Index != left.Index || left.String() != "voters [n1 n2]" {
		t.Errorf("remove n3: %+v, with %v", r, left)
	}
}

// Writes wait during a transfer. An operator who keeps asking for a leader that does not stand must not
// stop them, and is told.
func TestAFailedHandOverIsNotRepeatedAtOnce(t *testing.T) {
	c := upgradedTrio(t)
	c.loses = func(m *replica.PeerMessage) bool { return m.Raft != nil && m.Raft.Kind == raft.TimeoutNow }
	blocked := 0
	told := 0
	for range 100 {
		if strings.Contains(
			c.change(0, replica.Change{Kind: replica.Lead, IDs: []raft.ID{2}}).Why, "n2 did not become the leader",
		) {
			told++
		}
		if c.machines[0].Raft().Transferring() != 0 {
			blocked++
		}
		c.wait(50 * time.Millisecond)
	}
	if blocked > 25 || told < 90 {
		t.Errorf("of 100 times, writes had to wait at %d, and the operator was told why at %d", blocked, told)
	}
}

// splitTrio has compared rows, of which n2 and n3 each had their own. Since then n3 is away, and n2 is
// not heard on digests.
func splitTrio(t *testing.T) *trio {
	c := upgradedTrio(t)
	c.wait(time.Second)
	c.loses = func(m *replica.PeerMessage) bool {
		return m.From == 3 || m.To == 3 || (m.From == 2 && m.Digests != nil)
	}
	for _, id := range []raft.ID{2, 3} {
		told := &replica.Digests{Index: 1, Of: []replica.VoterDigest{{Voter: id, Digest: row.Digest{uint64(id)}}}}
		c.step(0, replica.Peer{Message: &replica.PeerMessage{From: id, To: 1, Digests: told}})
	}
	if !c.machines[0].Status().Diverged {
		t.Fatal("it does not matter that all differ")
	}
	return c
}

// Writes stay stopped however many comparisons come to nothing. A peer that has restarted meanwhile hears why.
func TestASplitOutlastsLaterComparisons(t *testing.T) {
	c := splitTrio(t)
	c.pass(2 * time.Minute)
	loses := c.loses
	told := false
	c.loses = func(m *replica.PeerMessage) bool {
		told = told || (m.From == 1 && m.Digests != nil && m.Digests.Index == 1)
		return loses(m)
	}
	c.pass(10 * time.Second)
	if st := c.machines[0].Status(); !st.Diverged || !told || st.Applied < 20 {
		t.Errorf("after %d comparisons: diverged: %t, told to the others: %t", st.Applied, st.Diverged, told)
	}
}

// A change of members that leaves the voters as they are does not end a split.
func TestASplitOutlastsAnInvite(t *testing.T) {
	c := splitTrio(t)
	c.change(0, replica.Change{Kind: replica.Invite, Ticket: raft.Ticket{Hash: [32]byte{1}, UntilMs: 1000, Uses: 1}})
	c.pass(30 * time.Second)
	if m := c.machines[0]; !m.Status().Diverged || m.Members().Index == 0 {
		t.Errorf("members of entry %d; diverged: %t", m.Members().Index, m.Status().Diverged)
	}
}

// An operator ends a split by removing those who differ, even if one server is all that is left.
func TestRemovalEndsASplit(t *testing.T) {
	c := splitTrio(t)
	c.change(0, removal(2, 3))
	c.pass(10 * time.Second)
	if m := c.machines[0]; m.Status().Diverged || !m.Members().IsSoleVoter(1) {
		t.Errorf("%v; diverged: %t", m.Members(), m.Status().Diverged)
	}
}

// A newcomer that does not know a level would stop at the entry that raises it. It keeps its token, also while that
// entry is not committed.
func TestAnOlderNewcomerWaitsForALevelInTheLog(t *testing.T) {
	c := upgradedTrio(t)
	ticket := raft.Ticket{Hash: [32]byte{1}, UntilMs: 1000, Uses: 1}
	c.change(0, replica.Change{Kind: replica.Invite, Ticket: ticket})
	c.wait(time.Second)
	c.loses = func(*replica.PeerMessage) bool { return true }
	c.require(0)
	join := replica.Change{Kind: replica.Join, Ticket: ticket, Level: chat.NewestLevel - 1,
		Server: raft.Server{Address: "new:2056", Key: raft.Key{4}}}
	if r := c.change(0, join); r.Class != session.NotApplied || c.machines[0].Raft().Members().Has(4) {
		t.Fatalf("while the level is in the log: %+v, with %v", r, c.machines[0].Raft().Members())
	}
	c.loses = func(*replica.PeerMessage) bool { return false }
	c.wait(time.Second)
	if r := c.change(0, join); r.Class != session.Rejected || !strings.Contains(r.Why, "upgrade it") {
		t.Errorf("once it is in force: %+v", r)
	}
}
