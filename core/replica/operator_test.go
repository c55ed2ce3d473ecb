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
		if me := c.machines[follower].Chat().Whoami(chat.DeviceID(people.calls[r.ID].Device)); me.Admin != (r.Class == session.Applied) {
			t.Errorf("%+v after the answer %+v", me, r)
		}
	}
}

// A level cannot be taken back, so nobody without a session raises it: not by a command that needs it, and not by an invite.
func TestStrangersRaiseNoLevel(t *testing.T) {
	a := start(t, nil)
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	p := device(3)
	if r := a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: 1, Command: chat.Suspend{Name: "ada"}}); r.Code != string(session.NoSession) {
		t.Errorf("suspend: %q", r.Code)
	}
	signup := chat.Signup{Name: "cat", Token: chat.Token(p.tok)}
	if r := a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: 1, Command: signup, Invite: chat.InviteHash{1}}); r.Code != "" {
		t.Errorf("signup: %q, want the code ignored", r.Code)
	}
	if a.wait(2 * time.Second); a.m.Level() != chat.FirstLevel {
		t.Errorf("level %d is in force", a.m.Level())
	}
}
