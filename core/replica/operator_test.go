package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// Of two commands of operators that get the same number one is applied, and the other is told that it never will be.
func TestOperatorsAtOnce(t *testing.T) {
	c := newTrio(t, 0)
	people := c.signup(2)
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	c.require(people.leader)
	c.wait(time.Second)
	follower := (people.leader + 1) % 3
	c.step(follower, replica.Calls{List: []replica.Call{
		{Conn: 9, ID: 0, Query: replica.Operate{Command: chat.SetRole{Name: "u0", Admin: true}}},
		{Conn: 9, ID: 1, Query: replica.Operate{Command: chat.SetRole{Name: "u1", Admin: true}}},
	}})
	replies := append([]replica.Reply(nil), c.replies...)
	for i := range 300 {
		c.now += 5 * time.Millisecond
		c.step(i%3, replica.Tick{})
		replies = append(replies, c.replies...)
	}
	if len(replies) != 2 || replies[0].Class != session.Applied || replies[1].Class != session.NotApplied {
		t.Fatalf("replies %+v, want one applied and one not", replies)
	}
	for _, r := range replies {
		if me := c.machines[follower].Chat().Whoami(
			chat.DeviceID(people.calls[r.ID].Device),
		); me.Admin != (r.Class == session.Applied) {
			t.Errorf("%+v after the answer %+v", me, r)
		}
	}
}

// Servers send an operator's command again until it is applied. A leader whose log moves slowly does not fill it with
// these copies, and takes commands again when it has caught up.
func TestCopiesOfOperatorCommandsAreLimited(t *testing.T) {
	c := newTrio(t, 0)
	leader := c.signup(1).leader
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	c.require(leader)
	c.wait(time.Second)
	m := c.machines[leader]
	forward := func(seq uint64) {
		cmd := chat.ByOperator{Seq: seq, Command: chat.SetRole{Name: "u0", Admin: true}}
		c.step(leader, replica.Peer{
			Message: &replica.PeerMessage{From: raft.ID((leader+1)%3 + 1), To: raft.ID(leader + 1), Operator: &cmd},
		})
	}
	c.loses = func(*replica.PeerMessage) bool { return true }
	for range 100 {
		forward(1)
	}
	if s := m.Status(); s.Raft.Last.Index-s.Applied != 1 {
		t.Errorf("100 copies make %d entries, want 1", s.Raft.Last.Index-s.Applied)
	}
	for i := range uint64(100) {
		forward(i % 2) // late copies of the previous command in between
	}
	if s := m.Status(); s.Raft.Last.Index-s.Applied != 32 {
		t.Errorf("alternating copies make %d entries, want 32", s.Raft.Last.Index-s.Applied)
	}
	c.loses = nil
	c.wait(time.Second)
	forward(2)
	if m.Chat().Admin().OperatorSeq() != 2 {
		t.Errorf("%d commands of operators are applied, want 2", m.Chat().Admin().OperatorSeq())
	}
}
